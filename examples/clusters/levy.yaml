# A solidarity levy between rich and poor clusters. All values are assumptions. To find the levy that works:
#
#   watershed sweep levy.yaml --set economy.levy=10%,0%,5%,15%,20% --seeds 1..10

scenario: levy
about: >
  The capital and the harbour pay a levy on their revenue, and leave if they give too much. The valley and the
  island cannot cover their costs alone.
fidelity: aggregate
duration: 5y
include: [regions.yaml, llm-demand.yaml]

economy:
  levy: 10%
  jobs: 0% # operating costs include staff
  lifeline: 5
  prepaid: 0
  blocks: [{ price: 0.001EUR }]
  people: { inequality: 35% } # the Gini coefficient of incomes within each cluster
parameters: { lifelineRequests: 0 }

aggregate:
  spread: 30%
  hardware: { price: 3000EUR, upkeep: 150EUR, resale: 800EUR }
  interest: 6%
  # A cluster leaves after a year in which it gave more than 15 % of its revenue to the levy.
  exit: { name: net-contribution, tolerance: 15%, memory: 12 }
  # A cluster in debt sells its spare nodes, and closes when it owes four months of receipts.
  divestment: { name: cover-deficit, target: 90% }
  insolvency: { name: credit-limit, months: 4 }

models: { coop/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [coop/assistant], trust: verified, slots: 1, queue: 4 }

clusters:
  capital:
    region: eu/fr
    exports: all
    operators: { count: 9 }
    nodes: { door: 1, gpu: 3 }
    economy:
      fixed: 22EUR
      people: { income: 3600EUR, worth: 0.09EUR, spends: 5% }
      spending: [{ at: 0s, every: 1mo, for: operations, amount: 7600EUR }]
  harbour:
    region: eu/de
    exports: all
    operators: { count: 9 }
    nodes: { door: 1, gpu: 2 }
    economy:
      fixed: 10EUR
      people: { income: 2600EUR, worth: 0.05EUR, spends: 5% }
      spending: [{ at: 0s, every: 1mo, for: operations, amount: 4250EUR }]
  valley:
    region: americas/brazil
    exports: all
    operators: { count: 9 }
    nodes: { door: 1, gpu: 2 }
    economy:
      levy: 0%
      fixed: 4EUR
      people: { income: 900EUR, worth: 0.02EUR, spends: 5% }
      spending: [{ at: 0s, every: 1mo, for: operations, amount: 2300EUR }]
    governance: &raise-after-deficit
      proposals: [{ name: raise, at: 3mo, every: 13mo, when: { coveredBelow: 97% }, prices: 112%, appeal: 1 }]
  island:
    region: asia-pac/australia
    exports: all
    operators: { count: 9 }
    nodes: { door: 1, gpu: 2 }
    economy:
      levy: 0%
      fixed: 2EUR
      people: { income: 400EUR, worth: 0.009EUR, spends: 5% }
      spending: [{ at: 0s, every: 1mo, for: operations, amount: 1850EUR }]
    governance: *raise-after-deficit
peerings: full-mesh

users:
  - in: [eu, americas, asia-pac]
    people: 500 # in each cluster
    rate: 15000/d # 30 requests per person, if all were free
    demand: azure-conversation-2023
    asks: [{ model: coop/assistant, regions: anywhere }]

# To try the levy with sliders: watershed explore levy.yaml
explore:
  question: At what levy does the richest cluster leave, and who pays then?
  controls:
    levy:
      label: Solidarity levy
      about: The share of revenue that the capital and the harbour each pay for clusters in deficit.
      set: economy.levy
      from: 0%
      to: 25%
      step: 1%
    tolerance:
      label: Willingness to give
      about: A cluster leaves after a year in which it gave more than this share of its revenue.
      set: aggregate.exit.tolerance
      from: 5%
      to: 25%
      step: 1%
    island-charge:
      label: Island’s monthly charge
      about: The fixed part of each bill in the poorest cluster.
      set: clusters.island.economy.fixed
      from: 0EUR
      to: 5EUR
      step: 0.25EUR
  charts: [levy, subscribers]
  metrics: [clusters that left, clusters insolvent, consumer surplus]
  assumptions:
    - Each cluster has 500 people. Their incomes and the clusters’ costs are invented.
    - A cluster decides to leave only by its net contribution, and never returns.
    - After a deficit, the valley and the island vote on a price rise of 12 %, at most every 13 months.
    - A cluster in debt pays 6 % interest, sells spare nodes, and closes when it owes four months of receipts.
