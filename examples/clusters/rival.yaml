# Run it with `--extension rival.ts`. All values are assumptions.

scenario: rival
about: A commercial rival arrives in the second year. After a deficit, the town raises its prices and sells nodes.
fidelity: aggregate
duration: 8y
include: [regions.yaml, llm-demand.yaml]

economy:
  fixed: 6EUR
  lifeline: 0
  prepaid: 0
  blocks: [{ price: 0.003EUR }]
  levy: 0%
  jobs: 0% # operating costs include staff
  people: { spends: 5% }
  spending: [{ at: 0s, every: 1mo, for: operations, amount: 8000EUR }]
parameters: { lifelineRequests: 0 }

aggregate:
  spread: 40%
  hardware: { price: 6000EUR, upkeep: 300EUR, resale: 2000EUR }
  churn: { name: rival, price: 13, from: 13 }
  divestment: cover-deficit
  insolvency: credit-limit

models: { town/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [town/assistant], trust: verified, slots: 1, queue: 4 }

clusters:
  town: { region: eu/fr, operators: { count: 9 }, nodes: { door: 1, gpu: 4 } }

users:
  - {
      in: town,
      people: 1000,
      rate: 30000/d,
      demand: azure-conversation-2023,
      asks: [{ model: town/assistant }],
    }

governance:
  proposals: [{ name: raise, at: 3mo, every: 13mo, when: { coveredBelow: 100% }, prices: 110% }]
