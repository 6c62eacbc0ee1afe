# yaml-language-server: $schema=./scenario.schema.json
# Two of three accelerators in France fail for two minutes, just as demand doubles. Requests that may leave
# the country are computed in Germany and America. Requests that must stay and find no capacity are refused
# immediately with a retry time, instead of timing out. Heavy users must not starve light users.

scenario: gpu-shortage
about: >
  Two of three accelerators fail at peak load. Requests overflow to other clusters if allowed, or are
  refused early.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, thinker: { count: 6, queue: 1 } }
  germany:
    region: eu/de
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, thinker: 3 }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, thinker: 4 }

peerings: full-mesh

users:
  - in: france
    people: 60
    rate: 60/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3, regions: anywhere }
      - { model: lifeos/sense-maker-v1, weight: 1, minTrust: verified, regions: home }
  # The peak load.
  - in: france
    people: 60
    rate: 120/min
    from: 2min
    until: 3.5min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3, regions: anywhere }
      - { model: lifeos/sense-maker-v1, weight: 1, minTrust: verified, regions: home }
  # A burst that must stay in France, and exceeds its remaining capacity.
  - in: france
    people: 60
    rate: 12/s
    from: 200s
    until: 202s
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/sense-maker-v1, minTrust: verified, regions: home }
  - in: [germany, us-east]
    people: 20
    rate: 20/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1 }

faults:
  - at: 2min
    for: 2min
    mustFire: true
    crash: [france/thinker-1, france/thinker-2, france/thinker-3]
  - { at: 2min, for: 2min, mustFire: true, outOfMemory: france/thinker-4 }

expect:
  always: [one-outcome, regions-honoured, refused-for-cause, deadlines-kept]
  never: [given-up-falsely, INTERNAL, UNKNOWN_OUTCOME, DEADLINE_EXCEEDED]
  sometimes: [OVERLOADED, served-cluster, served-federation, noted-struck]
  eventually:
    - { goal: requests-ended, within: 50s }
  levels:
    - { until: 100s, ok: 99.9% }
    - { phase: during, where: eu/fr, ok: 75%, p95: 25s }
    # The other clusters help without degrading their own service.
    - { phase: during, where: eu/de, ok: 99% }
    - { phase: during, where: americas, ok: 99% }
    - { from: 250s, ok: 99% }
