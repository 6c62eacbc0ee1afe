# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20372, with requests, pods.
seed: 20372
duration: 6min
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
  town/small-v1: { memory: 4GB, reads: 16000, writes: 120 }
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu/de
    exports: all
    operators: { count: 4, threshold: 1 }
    nodes:
      hub-a:
        types: [gateway, compute, pod-host]
        count: 1
        trust: verified
        speed: 50%
        gpuMemory: 24GB
        models: [town/small-v1]
        slots: 2
        podStorage: 1GB
        maxPod: 600kB
      hub-b:
        types: [gateway, bridge, pod-host]
        count: 1
        trust: verified
        speed: 50%
        podStorage: 20MB
        maxPod: 600kB
      hub-c: { types: [index, bridge], count: 1, trust: verified, speed: 200%, bandwidth: 100Mb/s }
      hub-d:
        types: [index, bridge, pod-host]
        count: 1
        trust: verified
        podStorage: 20MB
        maxPod: 600kB
  south:
    region: americas/us-east
    operators: { count: 1, threshold: 1, term: 3min, renewBefore: 2min }
    nodes:
      hub-a:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 4GB
        models: [town/small-v1]
        slots: 4
peerings:
  - { between: [north, south], inFlight: 8 }
users:
  - in: north
    people: 5
    rate: 60/min
    demand: chat
    deadline: 10s
    asks: [{ model: town/small-v1, regions: [eu] }]
  - in: south
    people: 6
    rate: 60/min
    demand: chat
    deadline: 20s
    asks: [{ model: town/small-v1, regions: anywhere }]
pods:
  - in: north
    people: 3
    each: 2
    rate: 80/min
    size: 400kB
    home: eu/de
    policy: {}
    policies: [{ sealed: true }, { allowed: [eu], crossing: true, legalHold: true }]
    changes: 10%
    reads: 30%
    deletes: 4%
    secondDevice: 30%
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
