# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20124, with requests, distribution, billing; north/bridge-e-1 is replaced.
seed: 20124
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
  town/small-v1: { memory: 4GB, reads: 16000, writes: 400, size: 20MB, versions: [{}, { fails: 60% }] }
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu
    exports: all
    operators: { count: 3, threshold: 2, term: 3min, renewBefore: 2min }
    economy: { lifeline: 2 }
    nodes:
      gateway-a: { types: [gateway], count: 1, trust: verified, region: eu/fr, speed: 200% }
      gateway-b: { types: [gateway], count: 1, trust: verified, region: eu/de }
      hub-c:
        types: [index, bridge, compute]
        count: 1
        trust: verified
        region: eu/de
        speed: 200%
        bandwidth: 10Gb/s
        gpuMemory: 24GB
        models: [town/small-v1]
        slots: 2
      index-d: { types: [index], count: 1, trust: verified, region: eu/fr, speed: 25% }
      bridge-e: { types: [bridge], count: 1, trust: verified, region: eu/de, bandwidth: 10Gb/s }
      publisher:
        types: [compute]
        count: 1
        trust: verified
        region: eu/fr
        gpuMemory: 12GB
        publishes: [town/small-v1]
      successor:
        types: [bridge]
        count: 1
        trust: verified
        region: eu/de
        bandwidth: 10Gb/s
        joins: 15s
  south:
    region: eu/de
    exports: all
    operators: { count: 2, threshold: 2 }
    economy: { lifeline: 5 }
    nodes:
      hub-a: { types: [gateway, index, bridge], count: 1, trust: verified }
      hub-b:
        types: [index, bridge, compute]
        count: 1
        trust: verified
        gpuMemory: 12GB
        models: [town/small-v1]
        slots: 2
  west:
    region: eu/fr
    exports: all
    operators: { count: 1, threshold: 1 }
    economy: { lifeline: 5 }
    nodes: { hub-a: { types: [gateway, index, bridge], count: 1, trust: verified } }
peerings:
  - { between: [north, south], price: 0.002EUR }
  - { between: [north, west], price: 0.002EUR }
rollouts:
  - { at: 20s, model: town/small-v1, version: 2 }
users:
  - in: north
    people: 4
    rate: 60/min
    demand: chat
    deadline: 10s
    asks: [{ model: town/small-v1, regions: [eu], minTrust: verified }]
  - in: south
    people: 5
    rate: 120/min
    demand: chat
    deadline: 30s
    asks: [{ model: town/small-v1, regions: [eu], minTrust: verified }]
  - in: west
    people: 2
    rate: 30/min
    demand: chat
    deadline: 10s
    streamed: 40%
    cancelled: 10%
    turns: 3
    asks: [{ model: town/small-v1, regions: anywhere }]
orders:
  - { at: 33s, leave: north/bridge-e-1 }
parameters: { billingDay: 20s, billingMonth: 1min, lifelineRequests: 2, trial: 15s }
