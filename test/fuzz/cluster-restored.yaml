scenario: cluster-restored
about: A cluster demotes a compute node and ends a peering, which its partner does not hear. All its nodes are then restored.
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
boards: true
clusters:
  lab:
    region: eu/de
    exports: all
    operators: { count: 2, threshold: 1 }
    nodes:
      office: { types: [gateway, index, bridge], trust: verified }
      gpu: { like: helper, count: 2, trust: verified }
  town:
    region: eu/fr
    nodes: { gateway: 1, index: 1, bridge: 1 }
peerings: [{ between: [town, lab] }]
users:
  - &users
    in: town
    people: 3
    rate: 20/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu], minTrust: community }]
  - { <<: *users, in: lab }
orders:
  - { at: 14s, demote: { nodes: lab/gpu-1, to: experimental } }
  - { at: 15s, unpeer: [lab, town] }
faults:
  - { at: 10s, for: 15s, restore: lab }
  - { at: 12s, for: 70s, cut: { between: [lab, town], only: [ANNOUNCE/documents, ANNOUNCE/peering] } }
