# Two neighbours that can buy each other's answers. See docs/guides/aggregate.md. All values are assumptions.

scenario: neighbours
about: A village owns a GPU, and can also buy answers from a city that has spare capacity.
fidelity: aggregate
duration: 4y
include: [regions.yaml, llm-demand.yaml]

economy:
  fixed: 1EUR
  lifeline: 0
  prepaid: 0
  blocks: [{ price: 0.002EUR }]
  levy: 0%
  jobs: 0%
  spending: [{ at: 0s, every: 1mo, for: operations, price: 0.0005EUR, to: energy }]
parameters: { lifelineRequests: 0 }

aggregate:
  spread: 50%
  investment: none
  hardware: { price: 12000EUR, upkeep: 600EUR } # the upkeep includes depreciation

models: { chat: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [chat], trust: verified, slots: 2 }

clusters:
  city: { region: eu/fr, exports: all, nodes: { door: 1, gpu: 3 } }
  village: { region: eu/fr, nodes: { door: 1, gpu: 1 } }
peerings: [{ between: [city, village], price: 0.002EUR }]

users:
  - { in: city, people: 900, rate: 27000/d, demand: azure-conversation-2023, asks: [{ model: chat }] }
  - { in: village, people: 300, rate: 9000/d, demand: azure-conversation-2023, asks: [{ model: chat }] }
