# yaml-language-server: $schema=./scenario.schema.json
#
# A city has a machine that answers, some people with much money, and many with little. A valley has neither, and the city serves it: what that
# costs, a levy on its income pays. Which tariff serves those who have little, who pays for it, and does the money suffice? docs/studies/tariffs.md asks
# that of this file.
#
# A month lasts 100 seconds here, and has five days. A question stands for twenty.

scenario: tariffs-and-incomes
about: Rich and poor pay for their answers, and a levy on that for those of people who have nothing.
seed: 1
duration: 388s # to the end of the fourth month
start: settled
include: [regions.yaml, llm-demand.yaml]

models: { city/adviser: { memory: 8GB, reads: 100000, writes: 750 } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  machine: { types: [compute], gpuMemory: 12GB, models: [city/adviser], trust: verified, slots: 1 }

# The tariff of the city: the first question of a day is free, and the others are the dearer the more there are.
economy:
  fixed: 5EUR
  prepaid: 0
  lifeline: 1
  blocks: [{ upTo: 10000, price: 1.12EUR }, { price: 2.24EUR }]
parameters: { billingMonth: 100s, billingDay: 20s, lifelineRequests: 0, debtDue: 80s, debtNotice: 20s }

clusters:
  city:
    region: eu/fr
    exports: all
    nodes: { door: 1, machine: 1 }
    economy:
      levy: 2%
      jobs: 0% # people and new machines are among what operations cost
      renewal: 0%
      people: { inequality: 35%, worth: 3EUR }
      spending:
        - { at: 50s, every: 100s, for: operations, amount: 200EUR }
        - { at: 50s, every: 100s, for: operations, price: 0.10EUR, to: energy }
  valley:
    region: eu/de
    nodes: { door: 1 }
    economy: { fixed: 0EUR, lifeline: 1, blocks: [{ price: 0EUR }] }
peerings:
  - { between: [city, valley], price: { city: 0.10EUR }, pays: { valley: { levy: true } } }

users:
  - in: city
    people: 20
    rate: 3/s # of them all, if it cost nothing
    demand: azure-conversation-2023
    deadline: 5s
    asks: [{ model: city/adviser }]
  - in: valley
    people: 5
    rate: 0.75/s
    demand: azure-conversation-2023
    deadline: 5s
    asks: [{ model: city/adviser, regions: [eu] }]

expect:
  sometimes: [money-too-dear]
  never: [INTERNAL, money-refused]
