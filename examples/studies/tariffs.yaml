# The scenario of docs/studies/tariffs.md. Run it with `--extension tariff-metrics.mjs`. All values are assumptions.

scenario: tariffs
about: A city of 4,000 subscribers with unequal incomes pays for its own cluster for five years.
fidelity: aggregate
duration: 5y
include: [regions.yaml, llm-demand.yaml]

# The lifeline tariff. The study replaces this section with each of its four tariffs.
economy:
  fixed: 2EUR
  lifeline: 5
  blocks: [{ upTo: 250000, price: 0.00409EUR }, { price: 0.00819EUR }]
parameters: { lifelineRequests: 0 }

aggregate:
  spread: 30%

models: { city/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [city/assistant], trust: verified, slots: 2, queue: 4 }

clusters:
  city:
    region: eu/fr
    nodes: { door: 2, gpu: 4 } # enough for all demand at a price of 0
    economy:
      prepaid: 0
      levy: 0%
      jobs: 0% # operating costs include staff and hardware
      renewal: 0%
      # Spending has no cap, so everyone pays their whole bill, and people who get too little for it leave.
      people: { income: 2000EUR, inequality: 35%, worth: 0.03EUR, spends: 100% }
      spending:
        - { at: 0s, every: 1mo, for: operations, amount: 24000EUR }
        - { at: 0s, every: 1mo, for: operations, price: 0.0005EUR, to: energy }

users:
  - in: city
    people: 4000
    rate: 120000/d # 30 requests per person, if all were free
    demand: azure-conversation-2023
    asks: [{ model: city/assistant }]

# To try other prices with sliders: watershed explore tariffs.yaml
explore:
  question: Which tariff covers the costs without pricing out the poor?
  controls:
    fixed:
      label: Monthly charge
      about: Every subscriber pays this, however little they use.
      set: economy.fixed
      from: 0EUR
      to: 8EUR
      step: 0.5EUR
    lifeline:
      label: Free requests a day
      about: The lifeline that every subscriber gets before prices apply.
      set: economy.lifeline
      from: 0
      to: 20
      step: 1
    heavy-use:
      label: Price for heavy use
      about: The price of 1,000 tokens after a subscriber’s first 250,000 in a month.
      set: economy.blocks.1.price
      from: 0.005EUR
      to: 0.02EUR
      step: 0.001EUR
  charts: [subscribers, cash]
  metrics: [costs covered, poorest demand met, poorest pay]
  assumptions:
    - The cluster costs 24,000 EUR a month plus energy, and has enough capacity for all demand.
    - The mean income is 2,000 EUR a month. People with higher incomes value an answer more.
    - People tend to leave when their bill exceeds the value of their answers.
