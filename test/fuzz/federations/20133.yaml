# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20133, with requests, pods, governance.
seed: 20133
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
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu
    exports: all
    operators: { count: 1, threshold: 1 }
    governance:
      ballot: 15s
      proposals:
        - { at: 30s, name: new-threshold, threshold: 1 }
        - { at: 14s, name: more-retries, parameters: { retries: 3 } }
    nodes:
      hub-a: { types: [gateway, bridge], count: 1, trust: verified, region: eu/fr }
      hub-b:
        types: [gateway, compute]
        count: 1
        trust: verified
        region: eu/fr
        speed: 25%
        bandwidth: 10Gb/s
        gpuMemory: 24GB
        models: [town/small-v1]
        slots: 2
      hub-c:
        types: [index, pod-host]
        count: 1
        trust: verified
        region: eu/de
        speed: 50%
        podStorage: 1GB
        maxPod: 600kB
      hub-d:
        types: [index, compute]
        count: 1
        trust: verified
        region: eu/fr
        speed: 50%
        gpuMemory: 4GB
        models: [town/small-v1]
        slots: 4
        queue: 2
      hub-e:
        types: [bridge, pod-host]
        count: 1
        trust: verified
        region: eu/fr
        speed: 25%
        podStorage: 20MB
        maxPod: 600kB
  south:
    region: eu/de
    exports: all
    operators: { count: 3, threshold: 1 }
    nodes:
      hub-a:
        types: [gateway, compute]
        count: 1
        trust: verified
        gpuMemory: 12GB
        models: [town/small-v1]
        slots: 2
      hub-b:
        types: [index, compute]
        count: 1
        trust: verified
        gpuMemory: 4GB
        models: [town/small-v1]
        slots: 2
      bridge-c: { types: [bridge], count: 1, trust: verified }
      hub-d:
        types: [bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 12GB
        models: [town/small-v1]
        slots: 4
  west:
    region: asia-pac/japan
    exports: all
    operators: { count: 2, threshold: 1, term: 3min, renewBefore: 2min }
    nodes:
      hub-a: { types: [gateway, index, bridge], count: 1, trust: verified }
      hub-b:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 8GB
        models: [town/small-v1]
        slots: 4
peerings:
  - { between: [north, south] }
  - { between: [north, west], price: 0.002EUR }
  - { between: [south, west] }
users:
  - in: north
    people: 5
    rate: 30/min
    demand: chat
    deadline: 10s
    streamed: 40%
    cancelled: 10%
    asks: [{ model: town/small-v1, regions: home }]
  - in: west
    people: 3
    rate: 60/min
    demand: chat
    deadline: 30s
    turns: 3
    asks: [{ model: town/small-v1, regions: anywhere }]
pods:
  - in: north
    people: 5
    each: 2
    rate: 80/min
    size: 10kB
    home: eu/de
    policy: { allowed: [eu], crossing: true, required: eu/de }
    policies: [{ allowed: [eu], crossing: true }, {}]
    changes: 10%
    reads: 30%
    deletes: 4%
    visits: 25%
    intrusions: 2%
    consent:
      clarified: 5%
      rejected: 10%
      modified: 5%
      deferred: 5%
      standing: 20%
      delegated: 10%
      emergency: 5%
      withdrawn: 30%
      vetoed: 20%
      within: 10s
      lasts: 20s
parameters: { podCopies: 3, podRepairAfter: 10s }
