scenario: last-bridge
about: A cluster removes its only bridge, which keeps running, while a partner's users send it prompts.
duration: 90s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  lab:
    region: eu/de
    exports: all
    operators: { count: 3, threshold: 2 }
    nodes:
      office: { types: [gateway, index], count: 3, trust: verified }
      gpu: { like: helper, types: [index, bridge, compute], count: 1, trust: verified }
    governance:
      ballot: 2s
      proposals:
        - { at: 15s, name: stolen, nodes: { lab/gpu-1: false }, for: [1, 2, 3] }
  town:
    region: eu/fr
    nodes: { gateway: 1, index: 1, bridge: 2 }
peerings: [{ between: [town, lab] }]
users:
  - in: town
    people: 3
    rate: 20/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu], minTrust: community }]
