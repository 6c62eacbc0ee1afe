# yaml-language-server: $schema=./scenario.schema.json
#
# The operators of a cluster ask for more than most people there can pay. People are not cut off: each day some requests are free, whatever
# they owe. But debts grow, month by month.
#
# Then the operators vote on a tariff that people can pay. It is announced, its fixed charge counts from the next month on, and what had been
# charged before is given back. From then on everybody pays the whole bill. A minute stands for a month here.

scenario: dear-tariff
about: A tariff that people cannot pay, and how it is mended by a vote.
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
