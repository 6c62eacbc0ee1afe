# yaml-language-server: $schema=./scenario.schema.json
# Three small clusters exercise the whole protocol. Most nodes have several roles, and one cluster spans two
# countries. Users send local and remote requests, store pods under every kind of policy, and let other
# users, models and agents read them. A model is updated, gets a bad version and is rolled back. Nodes join,
# leave, and receive vouches and audits, and operators change peerings. Limits are small, so tables and
# queues fill up. The scenario lasts only two minutes, which makes it the best one for `watershed fuzz`.

scenario: small-world
about: >
  Three small clusters of multi-role nodes exercise the whole protocol in two minutes.
seed: 1
duration: 2min
include: [regions.yaml, llm-demand.yaml]

regions:
  eu: { label: Europe, latitude: 50.85, longitude: 4.35 }
roundTrips:
  eu: { eu/fr: 14ms, eu/de: 14ms, asia-pac/japan: 244ms, americas/us-east: 94ms }

models:
  small: { memory: 4GB, reads: 4000, writes: 250 }
  large: { memory: 10GB, reads: 4000, writes: 200 }
  # This model has a size, so it is published and distributed between nodes.
  moving:
    memory: 2GB
    reads: 4000
    writes: 400
    size: 3MB
    chunk: 1MB
    licence: MIT
    regions: [eu, asia-pac]
    keptIn: [eu/fr, eu/de]
    versions: [{}, { size: 4MB, slow: 90% }, { size: 2MB, fails: 60% }]

templates:
  hall:
    {
      types: [gateway, index, bridge, pod-host],
      podStorage: 20MB,
      maxPod: 600kB,
      trust: verified,
      runBy: town,
    }
  house:
    types: [gateway, pod-host, compute]
    podStorage: 20MB
    maxPod: 500kB
    gpuMemory: 16GB
    models: [small, moving]
    modelDisk: 9MB
    slots: 2
    queue: 3
    trust: verified
    runBy: library
  shed:
    types: [pod-host, compute, index]
    podStorage: 20MB
    maxPod: 500kB
    gpuMemory: 12GB
    models: [small, moving]
    slots: 1
    queue: 1
    trust: community
    runBy: university
  guest:
    types: [compute]
    gpuMemory: 6GB
    models: [small]
    slots: 1
    queue: 2
    trust: { claims: verified, attested: experimental }
    runBy: hospital

clusters:
  europe:
    region: eu
    exports: all
    operators: { count: 2, threshold: 2, term: 50s, renewBefore: 20s }
    auditors: [court-of-audit]
    nodes:
      paris: { like: hall, region: eu/fr }
      lyon: { like: house, region: eu/fr }
      berlin: { like: shed, region: eu/de }
      bonn: { like: hall, region: eu/de, encryption: false }
      guest: { like: guest, region: eu/de, joins: 15s, leaves: 60s }
      peer: { like: guest, region: eu/fr, trust: peer, joins: 12s, approvedAfter: 3s }
  japan:
    region: asia-pac/japan
    exports: all
    nodes:
      tokyo: { like: hall }
      osaka:
        {
          types: [gateway, compute],
          gpuMemory: 16GB,
          models: [large],
          follows: [moving],
          trust: verified,
          slots: 2,
          queue: 2,
        }
      nara: { like: shed, publishes: [moving] }
  us-east:
    region: americas/us-east
    exports: [large]
    nodes:
      boston: { types: [gateway, index, bridge], trust: verified }
      salem: { types: [compute], gpuMemory: 16GB, models: [large], trust: verified, slots: 2, queue: 2 }

peerings:
  - { between: [europe, japan], inFlight: 2 }
  - { between: [europe, us-east], until: 80s }
  - { between: [japan, us-east], from: 30s }

users:
  - in: [europe, japan, us-east]
    people: 4
    rate: 45/min
    demand: azure-conversation-2023
    deadline: 10s
    until: 100s
    asks:
      - { model: small, weight: 2, regions: anywhere }
      - { model: small, weight: 2, minTrust: peer }
      - { model: large, weight: 2, minTrust: community, regions: anywhere }
      - { model: moving, weight: 2, minTrust: community, regions: [eu/fr, asia-pac] }
  - in: europe
    people: 2
    rate: 20/min
    demand: azure-conversation-2023
    deadline: 20s
    until: 100s
    asks:
      - { model: small, pods: 2 }

pods:
  - in: europe
    people: 3
    each: 2
    rate: 40/min
    home: eu/fr
    size: 100kB
    until: 100s
    policy: { allowed: [eu], crossing: true }
    policies:
      - {}
      - { allowed: [eu], crossing: true, required: eu/de }
      - { allowed: [eu/de, eu/fr], crossing: true, legalHold: true }
    reads: 20%
    deletes: 4%
    changes: 12%
    visits: 25%
    intrusions: 4%
    consent: &consent
      clarified: 10%
      rejected: 8%
      modified: 10%
      deferred: 10%
      standing: 10%
      delegated: 10%
      emergency: 10%
      withdrawn: 40%
      within: 20s
  - in: [europe, japan]
    people: 3
    rate: 20/min
    size: 50kB
    until: 100s
    policy: { sealed: true }
    policies:
      - { sealed: true, maxDays: 30 }
    reads: 20%
    deletes: 4%
    changes: 10%
    visits: 25%
    consent: *consent

agents:
  - in: europe
    people: 3
    rate: 6/min
    until: 80s
    pods: 1
    steps: [small, small, small]
    minTrust: community
    time: 20s
    revoked: 20%
  - in: japan
    people: 3
    rate: 6/min
    until: 80s
    steps: [moving, large]
    time: 4s
    stopped: 25%
    revoked: 15%
    unasked: 10%

rollouts:
  - { at: 25s, model: moving, version: 2 }
  - { at: 50s, model: moving, version: 3 }
  - { at: 70s, model: moving, version: 2 }

vouches:
  - { by: europe/lyon-1, for: europe/guest-1, as: peer, from: 15s, withdrawn: 50s }

audits:
  - { by: court-of-audit, of: europe/berlin-1, from: 20s, until: 70s }

parameters: { canaryWait: 15s, risePeer: 10s, publicBurst: 2, trial: 10s, trialJobs: 5 }

expect:
  okAtLeast: 50%
