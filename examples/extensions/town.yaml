scenario: town
about: One cluster with two gateways and two compute nodes, for trying extensions.
duration: 2min
include: [regions.yaml, llm-demand.yaml]

models:
  chat: { memory: 4GB, reads: 4000, writes: 250 }

clusters:
  town:
    region: eu/fr
    nodes:
      gateway: { count: 2, types: [gateway, index], trust: verified }
      compute: { count: 2, types: [compute], gpuMemory: 16GB, models: [chat], slots: 2, trust: verified }

users:
  - in: town
    people: 10
    rate: 40/min
    demand: azure-conversation-2023
    asks: [{ model: chat }]
