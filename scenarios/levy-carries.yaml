# yaml-language-server: $schema=./scenario.schema.json
# Brazil has no accelerators and little money, so a cluster in France serves its users. Money may not leave
# a region. Instead, France sets aside a tenth of its revenue as a solidarity levy and pays Brazil's bills
# from that. Without the levy, Brazil would soon be in arrears and its users would get only one or two
# answers a day. To see this, run with --set economy.levy=0%

scenario: levy-carries
about: >
  A rich region serves a poor one and covers the cost from its solidarity levy.
seed: 1
duration: 2min
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 }
  brazil:
    region: americas/brazil
    economy: { fixed: 0.50EUR, people: { income: 300EUR } }
    nodes: { gateway: 1, index: 1, bridge: 1 }
economy: { lifeline: 2, levy: 10% }

peerings:
  - between: [france, brazil]
    price: 0.01EUR
    pays: { brazil: { levy: true } }

users:
  - in: france
    people: 30
    rate: 30/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
  - in: brazil
    people: 12
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu, americas] }]

# A month lasts 30 seconds here.
parameters: { billingDay: 30s, billingMonth: 30s, lifelineRequests: 2, debtDue: 10s, debtNotice: 20s }

expect:
  always: [settlements-true]
  sometimes: [noted-paid, served-federation]
  never: [INTERNAL, noted-limited]
  levels: [{ where: americas, ok: 97% }]
