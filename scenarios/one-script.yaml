# yaml-language-server: $schema=./scenario.schema.json
# One member's script sends three times the cluster's capacity, while twenty members ask now and then. All
# have the same priority. docs/studies/fair-shares.md compares this with a run without the script.

scenario: one-script
about: >
  One member floods a cluster, and the other members still get the next free slots.
seed: 1
duration: 2min
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 1, helper: { count: 2, slots: 4 } }

users:
  - name: light
    in: france
    people: 20
    rate: 0.5/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
  - name: script
    in: france
    people: 1
    rate: 13/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

expect:
  never: [INTERNAL]
