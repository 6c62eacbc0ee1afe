# yaml-language-server: $schema=./scenario.schema.json
# A small, overloaded cluster is peered with two larger ones that have spare capacity.
# docs/studies/overflow-threshold.md uses this scenario to find out when requests should overflow to another
# cluster.

scenario: busy-neighbour
about: >
  A small, overloaded cluster is peered with two larger ones that have spare capacity.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  small: { region: eu/fr, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, helper: 1 } }
  left: { region: eu/de, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 } }
  right: { region: eu/de, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 } }

peerings: full-mesh

users:
  - in: small
    people: 40
    rate: 100/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: anywhere }]
  - in: [left, right]
    people: 40
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: anywhere }]

parameters:
  leaveAfter: 500ms

expect:
  okAtLeast: 99%
