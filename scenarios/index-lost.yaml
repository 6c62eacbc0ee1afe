# yaml-language-server: $schema=./scenario.schema.json
# Australia loses both of its index nodes, one after the other, and has none for 90 seconds. Nodes keep
# routing from cached answers, so users are unaffected. A node that fails in that period is detected when
# requests to it fail. The index nodes return empty, report that they are not ready, and are repopulated
# within seconds.

scenario: index-lost
about: >
  A cluster loses both index nodes for 90 seconds and keeps routing from cached answers.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  australia:
    region: asia-pac/australia
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, helper: 5, thinker: 2 }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3, thinker: 2 }

peerings: full-mesh

users:
  - in: [australia, japan]
    people: 40
    rate: 50/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3 }
      - { model: lifeos/sense-maker-v1, weight: 1, minTrust: verified, regions: [asia-pac] }
  # Short requests just after the crash below, so that some go to a failed node.
  - in: australia
    people: 40
    rate: 15/s
    from: 130s
    until: 133s
    demand: azure-conversation-2023
    maxTokens: 10
    asks:
      - { model: lifeos/memory-retriever-v1 }

faults:
  - { at: 80s, for: 110s, mustFire: true, wipe: australia/index-1 }
  - { at: 100s, for: 90s, mustFire: true, wipe: australia/index-2 }
  # Two nodes that are in all caches.
  - { at: 130s, for: 30s, mustFire: true, crash: [australia/helper-1, australia/thinker-1] }

expect:
  always: [one-outcome, trust-honoured, manifests-authentic]
  never: [given-up-falsely, INTERNAL, UNKNOWN_OUTCOME]
  sometimes: [noted-suspected, given-up-rightly, noted-joined, served-cluster, noted-struck]
  eventually:
    - { goal: live-nodes-listed, within: 15s }
    - { goal: directories-converge, within: 30s }
    - { goal: sessions-up, within: 10s }
  levels:
    - { phase: before, ok: 99.9% }
    - { from: 110s, until: 190s, ok: 99%, p95: 20s }
    - { phase: after, ok: 99.9% }
