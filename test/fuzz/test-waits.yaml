scenario: test-waits
about: A peer-level node at its rate limit refuses a subscriber while a test request, which is exempt from the limit, is queued.
seed: 63
duration: 100s
include: [regions.yaml, llm-demand.yaml]
network: { duplicate: 9% }
regions:
  eu: { label: Europe, latitude: 50.85, longitude: 4.35 }
roundTrips:
  eu: { eu/fr: 14ms, eu/de: 14ms, asia-pac/japan: 244ms, americas/us-east: 94ms }
models:
  small: { memory: 4GB, reads: 4000, writes: 250 }
  large: { memory: 10GB, reads: 4000, writes: 200 }
  moving: { memory: 2GB, reads: 4000, writes: 400, size: 14546932B, versions: [{}, {}] }
templates:
  hall: { types: [gateway, index, bridge, pod-host], podStorage: 20MB, trust: verified }
  house:
    types: [gateway, pod-host, compute]
    podStorage: 20MB
    gpuMemory: 16GB
    models: [small, moving]
    slots: 2
    queue: 3
    trust: verified
  guest: { types: [compute], gpuMemory: 6GB, models: [small], queue: 2 }
clusters:
  europe:
    region: eu
    operators: { count: 2, threshold: 2, term: 50s }
    nodes:
      lyon: { like: house, region: eu/fr }
      bonn: { like: hall, region: eu/de }
      peer: { like: guest, region: eu/fr, trust: peer, joins: 12s, approvedAfter: 3s }
    economy: { people: { never: 37%, close: 32% } }
  japan: { region: asia-pac/japan, nodes: { tokyo: { like: hall } }, economy: { lifeline: 3 } }
  us-east: { region: americas/us-east, nodes: { boston: { types: [gateway, index, bridge] } } }
peerings:
  - { between: [europe, japan] }
  - { between: [europe, us-east], exports: { europe: all, us-east: [large] } }
users:
  - in: [europe, japan, us-east]
    people: 1
    rate: 3600/h
    demand: azure-conversation-2023
    asks: [{ model: small, weight: 2, minTrust: peer }, { model: moving, weight: 2 }]
    until: 60s
  - in: europe
    people: 2
    rate: 3600/h
    demand: azure-conversation-2023
    asks: [{ model: small }]
    until: 60s
faults:
  - { at: 40s, outOfMemory: europe/lyon-1 }
parameters: { publicBurst: 2, lifelineRequests: 0 }
