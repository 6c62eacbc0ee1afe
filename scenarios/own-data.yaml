# yaml-language-server: $schema=./scenario.schema.json
# Five nodes in France and Germany store the pods of a few users, who exercise all their data rights. Owners
# set and change location policies, require encryption and place legal holds. Other users, models and agents
# ask for access. Owners grant it for a few uses or for 30 seconds, delegate it, withdraw it, or veto a
# single use. Owners write from two devices that have seen different versions. Pods expire after their
# retention period, and deletions are permanent. During the two minutes, one node is lost and another is
# partitioned. This is the best scenario for finding data-handling bugs with `watershed fuzz`.

scenario: own-data
about: >
  Five nodes store the pods of users who exercise all their data rights.
seed: 1
duration: 2min
include: [regions.yaml, europe.yaml, llm-demand.yaml]

models:
  small: { memory: 4GB, reads: 4000, writes: 400 }

templates:
  house:
    types: [gateway, pod-host, index, compute]
    podStorage: 20MB
    maxPod: 600kB
    gpuMemory: 16GB
    models: [small]
    slots: 2
    trust: verified

clusters:
  europe:
    region: eu
    nodes:
      paris: { like: house, region: eu/fr }
      lyon: { like: house, region: eu/fr }
      nice: { like: house, region: eu/fr }
      berlin: { like: house, region: eu/de }
      bonn: { like: house, region: eu/de, encryption: false }

pods:
  - &people
    in: europe
    people: 4
    rate: 90/min
    home: eu/fr
    size: 100kB
    from: 8s
    until: 80s
    policy: { allowed: [eu], crossing: true }
    policies:
      - { allowed: [eu], crossing: true, required: eu/de }
      - { allowed: [eu], crossing: true, legalHold: true }
      - {}
    reads: 20%
    changes: 10%
    deletes: 3%
    visits: 30%
    intrusions: 2%
    secondDevice: 30%
    consent: &consent
      clarified: 5%
      rejected: 5%
      modified: 5%
      deferred: 5%
      standing: 20%
      delegated: 20%
      emergency: 5%
      withdrawn: 30%
      vetoed: 30%
      within: 10s
  # Encrypted pods, with consent for a few uses.
  - {
      <<: *people,
      people: 3,
      each: 2,
      rate: 50/min,
      policy: { sealed: true },
      policies: [],
      changes: 0%,
      consent: { <<: *consent, uses: 2 },
    }
  # One-day retention that expires at 50 s, with Germany as the required region. Consent lasts 20 s.
  - <<: *people
    people: 3
    rate: 40/min
    until: 60s
    policy: { allowed: [eu], crossing: true, required: eu/de, maxDays: 1 }
    policies: []
    changes: 0%
    age: 86350s
    consent: { <<: *consent, lasts: 20s }

users:
  - in: europe
    people: 3
    rate: 80/min
    demand: azure-conversation-2023
    deadline: 15s
    until: 80s
    asks:
      - { model: small, pods: 2 }

agents:
  - in: europe
    people: 4
    rate: 30/min
    from: 12s
    until: 70s
    pods: 1
    steps: [small, small, small]
    minTrust: community
    regions: [eu]
    time: 20s

orders:
  - { at: 40s, takeReceipts: [p1, p2, p5] }
  - { at: 55s, withdrawConsents: [p3, p4] }

faults:
  - { at: 30s, for: 15s, wipe: europe/nice }
  - { at: 60s, for: 10s, cut: { isolate: europe/berlin } }

parameters: { podCopies: 2, podRepairAfter: 10s }

expect:
  always:
    - access-consented
    - uses-limited
    - uses-private
    - receipts-true
    - pods-at-home
    - sealed-pods
    - deletion-true
    - writes-survive
    - write-version-vectors
  sometimes:
    - consent-given
    - consent-withdrawn
    - consent-vetoed
    - pod-used
    - pod-used-by-agent
    - pod-write
    - pod-rule
    - pod-sealed
    - pod-certified
  eventually:
    - { goal: pods-replicated, within: 40s }
