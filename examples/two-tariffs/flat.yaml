# Five years of a federation with 20,000 subscribers and 90 operators, under a flat tariff.
# To compare it with a block tariff:
#
#   watershed compare blocks.yaml flat.yaml --seeds 1..10

scenario: flat
about: >
  A higher fixed charge, no free requests, and one low price. Demand grows by 15 % a year.
fidelity: aggregate
duration: 5y
include: [regions.yaml, llm-demand.yaml]

economy:
  fixed: 6EUR
  lifeline: 0
  prepaid: 0
  blocks: [{ price: 0.002EUR }]
  spending: [{ at: 0s, every: 1mo, for: operations, amount: 21000EUR }]
parameters: { lifelineRequests: 0 }

aggregate:
  growth: 15%
  spread: 40% # some people use much more than others
  hardware: { price: 12000EUR, upkeep: 300EUR, delivery: 2mo }

models: { coop/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [coop/assistant], trust: verified, slots: 2, queue: 4 }

clusters:
  france: { region: eu/fr, operators: { count: 18 }, nodes: { door: 2, gpu: 4 } }
  germany: { region: eu/de, operators: { count: 18 }, nodes: { door: 2, gpu: 4 } }
  brazil: { region: americas/brazil, operators: { count: 18 }, nodes: { door: 2, gpu: 4 } }
  us-east: { region: americas/us-east, operators: { count: 18 }, nodes: { door: 2, gpu: 4 } }
  japan: { region: asia-pac/japan, operators: { count: 18 }, nodes: { door: 2, gpu: 4 } }

users:
  - in: [eu, americas, asia-pac]
    people: 4000 # in each cluster
    rate: 120000/d # 30 requests per person, if all were free
    demand: azure-conversation-2023
    asks: [{ model: coop/assistant }]

# After a month with a deficit, the operators vote on a price rise, at most once a year.
governance:
  proposals:
    - { name: raise, at: 6mo, every: 1y, when: { coveredBelow: 100% }, prices: 105%, appeal: 0 }

faults:
  - { at: 25.3mo, for: 10d, crash: [france/gpu-1, france/gpu-2, france/gpu-3] }
