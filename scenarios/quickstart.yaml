# yaml-language-server: $schema=./scenario.schema.json
#
# Eight clusters on three continents answer people's questions to language models. No one is in charge of them.
# For two of the twenty minutes the cables under the Atlantic are cut. What Europe has itself goes on as before; what
# only America has is refused at once, with the reason; and when the cables work again, so does everything. (Asia still
# reaches both sides, but nobody passes on what others ask.) What was to stay in Europe never leaves it, and what only
# trusted machines were to see is seen by no other.

scenario: quickstart
about: >
  The federation of the specification's figure: France and Germany; US East, US West and Brazil; Japan, Korea and
  Australia. Twenty minutes of conversation, and two minutes without the Atlantic.
seed: 1
duration: 20min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 4, pods: 2 }
  germany: # has nothing for large questions itself: France answers them
    region: eu/de
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 5, pretender: 1, pods: 2 }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 2, planner: 2, pods: 2 }
  us-west:
    label: US West
    region: americas/us-west
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 2, planner: 2, pods: 2 }
  brazil:
    region: americas/brazil
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 6, pods: 2 }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 4, pods: 2 }
  korea:
    region: asia-pac/korea
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 6, pods: 2 }
  australia:
    region: asia-pac/australia
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 3, thinker: 3, pods: 2 }

peerings: full-mesh

users:
  - in: eu
    people: 60
    rate: 56/min
    until: 18.5min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 4 }
      # What is personal stays in Europe, on machines that somebody vouches for.
      - { model: lifeos/memory-retriever-v1, weight: 2, minTrust: community, regions: [eu] }
      - { model: lifeos/sense-maker-v1, weight: 2, minTrust: verified, regions: [eu] }
      # This only America has.
      - { model: lifeos/foresight-v1, weight: 2, minTrust: community, regions: anywhere }
  - in: americas
    people: 60
    rate: 46/min
    until: 18.5min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 6 }
      - { model: lifeos/sense-maker-v1, weight: 3, minTrust: peer, regions: anywhere }
      - { model: lifeos/foresight-v1, weight: 1, regions: [americas] }
  - in: asia-pac
    people: 60
    rate: 46/min
    until: 18.5min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 6 }
      - { model: lifeos/sense-maker-v1, weight: 3, regions: [asia-pac] }
      - { model: lifeos/foresight-v1, weight: 1, regions: anywhere }

faults:
  - at: 8min
    for: 2min
    cut: { between: [eu, americas] }

# Nobody waits long at home while a neighbour has time: docs/studies/overflow-threshold.md says how the value was found.
parameters:
  leaveAfter: 500ms

expect:
  okAtLeast: 95%
  sometimes: [CLUSTER_UNREACHABLE]
  never: [INTERNAL, UNKNOWN_OUTCOME]
