# yaml-language-server: $schema=./scenario.schema.json
# A city cluster has a compute node, a few rich users and many poor ones. It also serves a valley cluster
# that has no compute node and little money, and covers that cost from its solidarity levy.
# docs/studies/tariffs.md uses this scenario to compare tariffs by affordability and cost recovery. A month
# lasts 100 seconds and has five days. One simulated request represents twenty.

scenario: tariffs-and-incomes
about: >
  Rich and poor users pay for their answers, and a levy covers users who cannot pay.
seed: 1
duration: 388s # to the end of the fourth month
start: settled
include: [regions.yaml, llm-demand.yaml]

models: { city/adviser: { memory: 8GB, reads: 100000, writes: 750 } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  machine: { types: [compute], gpuMemory: 12GB, models: [city/adviser], trust: verified, slots: 1 }

# The city's tariff: the first request of each day is free, and the price then rises with usage.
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
      jobs: 0% # operating costs include staff and new hardware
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
    rate: 3/s # total demand if the service were free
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
