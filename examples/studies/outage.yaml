# The scenario of docs/studies/outage-and-vote.md. Run it with `--extension outage-metrics.mjs`. All values are assumptions.

scenario: outage
about: >
  Demand grows, and sixteen operators vote every year on a price rise that would pay for new nodes. In the
  second year, two of the three compute nodes fail for ten days.
fidelity: aggregate
duration: 5y
include: [regions.yaml, llm-demand.yaml]

economy:
  fixed: 4EUR
  lifeline: 0
  prepaid: 0
  blocks: [{ price: 0.002EUR }]
  levy: 0%
  jobs: 0% # operating costs include staff
  people: { worth: 0.03EUR }
  spending:
    - { at: 0s, every: 1mo, for: operations, amount: 6700EUR }
    - { at: 0s, every: 1mo, for: operations, price: 0.002EUR, to: energy }
parameters: { lifelineRequests: 0 }

aggregate:
  growth: 10%
  hardware: { price: 12000EUR, upkeep: 300EUR, delivery: 2mo }
  opinion: { name: retrospective, failure: 50 }

models: { town/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [town/assistant], trust: verified, slots: 1, queue: 4 }

clusters:
  town: { region: eu/fr, operators: { count: 16 }, nodes: { door: 2, gpu: 3 } }

users:
  - in: town
    people: 2000
    rate: 50000/d # 25 requests per person, if all were free
    demand: azure-conversation-2023
    asks: [{ model: town/assistant }]

# The votes are in months 9, 21, 33, 45 and 57. Without failures or a deficit, most operators oppose a rise.
governance:
  proposals:
    - { name: raise, at: 8mo, every: 1y, prices: 110%, appeal: -0.5 }

faults:
  - { at: 17.3mo, for: 10d, crash: [town/gpu-1, town/gpu-2] }
