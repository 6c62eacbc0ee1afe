# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20355, with requests, agents, pods; north/hub-c-1 is replaced.
seed: 20355
duration: 2min
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
  eu/fr: { label: France, latitude: 49, longitude: 2 }
  eu/de: { label: Germany, latitude: 50, longitude: 9 }
  americas/us-east: { label: East US, latitude: 37, longitude: -78 }
  asia-pac/japan: { label: Japan, latitude: 36, longitude: 140 }
roundTrips:
  eu: { eu/fr: 15ms, eu/de: 15ms, americas/us-east: 95ms, asia-pac/japan: 245ms }
  eu/fr: { eu/de: 15ms, americas/us-east: 90ms, asia-pac/japan: 240ms }
  eu/de: { americas/us-east: 95ms, asia-pac/japan: 245ms }
  americas/us-east: { asia-pac/japan: 165ms }
models:
  town/small-v1: { memory: 4GB, reads: 16000, writes: 400 }
  town/large-v1: { memory: 8GB, reads: 8000, writes: 100 }
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu/de
    exports: all
    operators: { count: 4, threshold: 2, term: 3min, renewBefore: 2min }
    nodes:
      hub-a:
        types: [gateway, compute, pod-host]
        count: 1
        trust: verified
        speed: 50%
        bandwidth: 10Gb/s
        gpuMemory: 24GB
        models: [town/small-v1, town/large-v1]
        slots: 1
        podStorage: 2MB
        maxPod: 600kB
        encryption: false
      hub-b:
        types: [gateway, bridge, compute, pod-host]
        count: 1
        trust: verified
        speed: 200%
        gpuMemory: 12GB
        models: [town/small-v1, town/large-v1]
        slots: 4
        podStorage: 20MB
        maxPod: 600kB
      hub-c:
        types: [gateway, pod-host]
        count: 1
        trust: verified
        podStorage: 20MB
        maxPod: 600kB
      hub-d:
        types: [index, bridge, pod-host]
        count: 1
        trust: verified
        speed: 50%
        podStorage: 20MB
        maxPod: 600kB
        encryption: false
      hub-e: { types: [index, bridge], count: 1, trust: verified }
      successor:
        types: [gateway, pod-host]
        count: 1
        trust: verified
        podStorage: 20MB
        maxPod: 600kB
        joins: 15s
  south:
    region: eu/fr
    exports: all
    operators: { count: 2, threshold: 2 }
    nodes:
      hub-a:
        types: [gateway, bridge, pod-host]
        count: 1
        trust: verified
        speed: 200%
        podStorage: 20MB
        maxPod: 600kB
      hub-b:
        types: [gateway, index, pod-host]
        count: 1
        trust: verified
        speed: 25%
        podStorage: 20MB
        maxPod: 600kB
peerings:
  - { between: [north, south] }
users:
  - in: north
    people: 4
    rate: 30/min
    demand: chat
    deadline: 30s
    asks:
      - { model: town/small-v1, regions: home, minTrust: peer }
      - { model: town/large-v1, regions: anywhere }
  - in: south
    people: 4
    rate: 60/min
    demand: chat
    deadline: 30s
    asks: [{ model: town/small-v1, regions: anywhere }, { model: town/large-v1, regions: anywhere }]
agents:
  - in: north
    people: 2
    rate: 12/min
    steps: [town/small-v1]
    time: 20s
    regions: [eu]
    revoked: 20%
pods:
  - in: north
    people: 4
    each: 2
    rate: 40/min
    size: 10kB
    home: eu/de
    policy: { sealed: true }
    policies: [{ allowed: [eu], crossing: true }, {}]
    changes: 10%
    reads: 30%
    deletes: 4%
    visits: 10%
  - in: south
    people: 4
    each: 2
    rate: 80/min
    size: 400kB
    home: eu/fr
    policy: { allowed: [eu], crossing: true, required: eu/fr }
    reads: 30%
    secondDevice: 30%
orders:
  - { at: 28s, leave: north/hub-c-1 }
parameters: { podCopies: 2, podRepairAfter: 10s }
