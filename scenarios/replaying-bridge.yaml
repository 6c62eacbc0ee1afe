# yaml-language-server: $schema=./scenario.schema.json
# An attacker controls one of Korea's bridges. It cannot forge signatures, so it replays old requests,
# refusals, records and handshakes, both to their original recipients and to others. No request may be
# answered twice or cross a border twice, and nothing that was withdrawn may return. The cluster keeps
# working through its other bridge.

scenario: replaying-bridge
about: >
  A compromised bridge replays old messages for three minutes.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  korea:
    region: asia-pac/korea
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, helper: 4 }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 2, planner: 3 }
  us-west:
    label: US West
    region: americas/us-west
    exports: [lifeos/foresight-v1]
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3, planner: 2 }

peerings: full-mesh

users:
  - in: korea
    people: 40
    rate: 60/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/foresight-v1, weight: 1, regions: anywhere }
      - { model: lifeos/memory-retriever-v1, weight: 1 }
  - in: [japan, us-west]
    people: 20
    rate: 40/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 2, regions: anywhere }
      - { model: lifeos/foresight-v1, weight: 1 }

malice:
  - { node: korea/bridge-1, as: replaying-bridge, from: 1min, until: 4min, share: 100% }

faults:
  # A lossy link also causes legitimate retransmissions.
  - { at: 1.5min, for: 1min, mustFire: true, loss: { between: [korea, others], chance: 10% } }

expect:
  always:
    [
      one-outcome,
      one-crossing,
      exports-honoured,
      records-authentic,
      manifests-authentic,
      answers-derived,
      regions-honoured,
    ]
  never: [given-up-falsely, INTERNAL, UNKNOWN_OUTCOME]
  sometimes: [served-federation, served-cluster]
  eventually:
    - { goal: sessions-up, within: 10s }
    - { goal: live-nodes-listed, within: 10s }
  levels:
    - { phase: before, ok: 99.9% }
    - { phase: during, ok: 98% }
    - { phase: after, ok: 99.5% }
