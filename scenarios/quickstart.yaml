# yaml-language-server: $schema=./scenario.schema.json
# Eight clusters on three continents serve language model requests, without a central coordinator. The
# transatlantic links are cut for two of the twenty minutes. Europe keeps serving its own models, and
# immediately refuses requests for models that only America has. Service recovers when the links return.
# Asia stays connected to both sides, but clusters do not relay requests. Prompts that must stay in Europe
# never leave it, and prompts that need trusted nodes reach no others.

scenario: quickstart
about: >
  Eight clusters (France, Germany, US East, US West, Brazil, Japan, Korea and Australia) serve requests for
  twenty minutes. The transatlantic links are cut for two minutes.
seed: 1
duration: 20min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { front: 1, gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 4, pods: 2 }
  germany: # has no large model, so France serves those requests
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
      # Personal data stays in Europe, on trusted nodes.
      - { model: lifeos/memory-retriever-v1, weight: 2, minTrust: community, regions: [eu] }
      - { model: lifeos/sense-maker-v1, weight: 2, minTrust: verified, regions: [eu] }
      # Only America has this model.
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

# Overflow to a neighbour instead of queueing for long. docs/studies/overflow-threshold.md derives the
# value.
parameters:
  leaveAfter: 500ms

expect:
  okAtLeast: 95%
  sometimes: [CLUSTER_UNREACHABLE]
  never: [INTERNAL, UNKNOWN_OUTCOME]
