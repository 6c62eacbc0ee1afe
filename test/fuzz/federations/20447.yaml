# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20447, with requests, billing, governance, distribution, an appointed
  council; north/newcomer-1 joins.
seed: 20447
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
  town/small-v1: { memory: 4GB, reads: 16000, writes: 400, size: 20MB, versions: [{}, { slow: 80% }] }
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu/de
    exports: all
    operators: { count: 1, threshold: 1, term: 3min, renewBefore: 2min }
    economy: { lifeline: 2 }
    governance: { proposals: [{ at: 28s, name: new-threshold, threshold: 1 }] }
    nodes:
      hub-a:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 24GB
        models: [town/small-v1]
        slots: 4
      hub-b:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        bandwidth: 100Mb/s
        gpuMemory: 12GB
        models: [town/small-v1]
        slots: 2
      publisher:
        types: [compute]
        count: 1
        trust: verified
        gpuMemory: 12GB
        publishes: [town/small-v1]
      newcomer:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        bandwidth: 100Mb/s
        gpuMemory: 12GB
        models: [town/small-v1]
        slots: 2
        joins: 19s
  south:
    region: eu/fr
    exports: all
    operators: { count: 1, threshold: 1 }
    nodes:
      hub-a:
        types: [gateway, index, bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 8GB
        models: [town/small-v1]
        slots: 2
        queue: 4
governance:
  ballot: 8s
  council:
    seats: [north, south]
    reviewers: 1
    proposals: [{ at: 42s, name: few-retries, limits: { most: { retries: 1 } } }]
peerings:
  - { between: [north, south], inFlight: 8, price: 0.01EUR }
rollouts:
  - { at: 16s, model: town/small-v1, version: 2 }
users:
  - in: north
    people: 6
    rate: 120/min
    demand: chat
    deadline: 30s
    asks: [{ model: town/small-v1, regions: anywhere }]
  - in: south
    people: 3
    rate: 120/min
    demand: chat
    deadline: 30s
    streamed: 40%
    cancelled: 10%
    asks: [{ model: town/small-v1, regions: anywhere }]
parameters: { lifelineRequests: 2, trial: 15s }
