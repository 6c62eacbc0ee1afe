# yaml-language-server: $schema=./scenario.schema.json
# A cluster's tariff is more than most users can pay. Their debts grow each month, but they keep their free
# daily lifeline. The operators then vote for an affordable tariff. Its fixed charge applies from the next
# month, and the earlier charges are refunded. From then on, all users pay their bills in full. One minute
# represents a month.

scenario: dear-tariff
about: >
  Users cannot afford the tariff, so the operators vote for a cheaper one.
seed: 1
duration: 310s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, helper: 2 }
    governance:
      ballot: 20s
      proposals: [{ at: 100s, by: 2, tariff: fair, for: [1, 2], against: 3 }]

economy:
  fixed: 60EUR
  people: { income: 1500EUR, late: 0% }
  tariffs: { fair: { from: 3min, fixed: 3EUR } }
  spending:
    - { at: 4min, for: rebate, amount: 7500EUR }
parameters: { billingMonth: 1min, billingDay: 10s }

users:
  - in: france
    people: 30
    rate: 40/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

expect:
  okAtLeast: 99%
  sometimes: [money-arrears, decision-passed, money-tariff]
  never: [INTERNAL, money-refused, money-lifeline-refused]
  eventually: [{ goal: bills-paid, within: 305s }]
