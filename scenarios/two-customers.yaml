# yaml-language-server: $schema=./scenario.schema.json
# Harbour sells answers to two clusters. Valley never pays, so Harbour limits it to lifeline requests. Hill pays on time
# and keeps full service.

scenario: two-customers
about: >
  A cluster limits the neighbour that does not pay, and keeps serving the one that does.
seed: 1
duration: 150s
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

templates:
  hub: { types: [gateway, index, bridge], trust: verified }

clusters:
  harbour: { region: eu/fr, exports: all, nodes: { hub: 1, helper: 3 } }
  valley: { region: eu/de, economy: { lifeline: 1 }, nodes: { hub: 1 } }
  hill: { region: americas/brazil, nodes: { hub: 1 } }

peerings:
  - { between: [harbour, valley], price: 0.01EUR, pays: { valley: { share: 0% } } }
  - { between: [harbour, hill], price: 0.01EUR, pays: { hill: { corrections: true } } }

users:
  - in: [valley, hill]
    people: 4
    rate: 30/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu, americas] }]

parameters: { billingDay: 30s, billingMonth: 30s, lifelineRequests: 1, debtDue: 15s, debtNotice: 15s }

expect:
  always: [settlements-true, debtors-warned]
  sometimes: [noted-limited, noted-paid]
  levels: [{ where: americas, ok: 95% }]
