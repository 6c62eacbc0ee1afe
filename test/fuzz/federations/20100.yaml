# A generated federation, for a schedule in regressions.json.

scenario: federation
about: Generated from seed 20100, with requests, governance; north/gateway-a-2 leaves and returns.
seed: 20100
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
  town/small-v1: { memory: 4GB, reads: 16000, writes: 120 }
demands:
  chat:
    gaps: [0%, 30%, 70%, 140%, 320%]
    contextTokens: [10, 200, 500, 1000, 3000]
    generatedTokens: [5, 40, 100, 200, 400]
clusters:
  north:
    region: eu
    operators: { count: 3, threshold: 1, term: 3min, renewBefore: 2min }
    governance:
      ballot: 15s
      proposals:
        - { at: 29s, name: new-threshold, threshold: 2 }
        - { at: 20s, name: more-retries, parameters: { retries: 3 } }
    nodes:
      gateway-a: { types: [gateway], count: 2, trust: verified, region: eu/fr }
      index-b: { types: [index], count: 3, trust: verified, region: eu/de }
      compute-c:
        types: [compute]
        count: 3
        trust: verified
        region: eu/de
        gpuMemory: 24GB
        models: [town/small-v1]
        slots: 2
users:
  - in: north
    people: 5
    rate: 120/min
    demand: chat
    deadline: 10s
    asks: [{ model: town/small-v1, regions: anywhere, minTrust: verified }]
orders:
  - { at: 24s, leave: north/gateway-a-2 }
  - { at: 43s, join: north/gateway-a-2 }
parameters: {}
