# The valley pays a third of each statement, so the harbour must limit it although payments keep arriving.

scenario: partial-payer
seed: 1
duration: 4min
start: settled
include:
  [
    ../../scenarios/regions.yaml,
    ../../scenarios/models.yaml,
    ../../scenarios/machines.yaml,
    ../../scenarios/llm-demand.yaml,
  ]

templates:
  hub: { types: [gateway, index, bridge], trust: verified }

clusters:
  harbour: { region: eu/fr, exports: all, nodes: { hub: 1, helper: 2 } }
  valley: { region: eu/de, nodes: { hub: 1 } }

peerings:
  - { between: [harbour, valley], price: 0.01EUR, pays: { valley: { share: 33% } } }

users:
  - in: valley
    people: 4
    rate: 30/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]

parameters: { billingDay: 30s, billingMonth: 30s, debtDue: 10s, debtNotice: 10s }
