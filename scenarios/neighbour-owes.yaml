# yaml-language-server: $schema=./scenario.schema.json
# The valley cluster has no accelerators, so the harbour cluster serves it, and both sign a monthly
# statement. The valley then stops paying and receives a notice. When the notice expires, the harbour serves
# only the lifeline requests of the valley's users. Later the valley pays, and full service resumes.

scenario: neighbour-owes
about: >
  A cluster stops paying its neighbour. It gets a notice, is limited to lifeline requests, and finally pays.
seed: 1
duration: 4min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  harbour:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, index: 1, bridge: 2, helper: 5 }
  valley:
    region: eu/de
    economy: { lifeline: 2 }
    nodes: { gateway: 1, index: 1, bridge: 2 }

peerings:
  - between: [harbour, valley]
    price: 0.01EUR
    pays: { valley: { from: 2.5min } }

users:
  - in: valley
    people: 12
    rate: 60/min # total for all twelve users
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]

# A billing day and a billing month each last 40 seconds, and the minimum lifeline is two requests a day.
parameters: { billingDay: 40s, billingMonth: 40s, lifelineRequests: 2, debtDue: 10s, debtNotice: 20s }

expect:
  always: [settlements-true, debtors-warned]
  sometimes: [noted-settled, noted-reminded, noted-limited, noted-paid, NO_ELIGIBLE_NODE]
  levels:
    - { until: 65s, ok: 99% }
    - { from: 100s, until: 145s, ok: 30% } # lifelines
    - { from: 180s, ok: 99% }
