# yaml-language-server: $schema=./scenario.schema.json
# Owners cannot take money out of a cluster, so one operator tries to buy from its own company at three
# times the market price. Payments need two signatures, and the first attempt fails. The operator then
# persuades a colleague, and the payment goes through. Because the ledger shows every purchase, payee and
# amount, the overpayment is noticed and the operator is removed.

scenario: overpaid-supplier
about: An operator buys from its own company, at three times the price.
seed: 1
duration: 150s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 4, threshold: 2 }
    nodes: { gateway: 2, index: 2, helper: 3 }
    governance:
      ballot: 20s
      proposals: [{ at: 100s, by: 3, name: one-less, remove: 1, against: 1 }]

economy:
  spending:
    - { at: 40s, for: infrastructure, amount: 90EUR, fair: 30EUR, to: a company of operator 1, by: 1 }
    - { at: 80s, for: infrastructure, amount: 90EUR, fair: 30EUR, to: a company of operator 1, by: [1, 2] }
parameters: { billingMonth: 1min, billingDay: 10s }

users:
  - in: france
    people: 20
    rate: 1/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

expect:
  okAtLeast: 99%
  sometimes: [money-refused, money-overpaid, decision-passed]
