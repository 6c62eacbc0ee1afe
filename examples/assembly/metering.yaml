# A cooperative's members choose between a flat fee and two tariffs that charge for use.
#
#   watershed run metering.yaml
#   watershed sweep metering.yaml --set aggregate.spread=0%,10%,20%,50% --seeds 1..10 --metrics adopted

scenario: metering
about: >
  Three tariffs raise about the same revenue after the assumed response to prices. Most members use less than the mean,
  so they outvote the heavy users.
fidelity: aggregate
duration: 1y
include: [regions.yaml, llm-demand.yaml]

economy:
  fixed: 10EUR # the flat fee, which results call "first"
  blocks: [{ price: 0EUR }]
  lifeline: 0
  prepaid: 0
  tariffs: # rivals, because they have the same start
    mixed: { from: 3mo, fixed: 6EUR, blocks: [{ price: 0.0035EUR }] }
    metered: { from: 3mo, fixed: 2EUR, blocks: [{ price: 0.0075EUR }] }
  people: { spends: 10% }
  spending:
    - { at: 0s, every: 1mo, for: operations, amount: 12000EUR }
parameters: { lifelineRequests: 0 }

governance:
  assembly:
    turnout: 60%
    limitsRises: false # the protocol would never let a price rise from 0

aggregate:
  spread: 50% # the Gini coefficient of use

models: { coop/assistant: { memory: 16GB, reads: 8000, writes: 60 } }
templates:
  door: { types: [gateway, index], trust: verified }
  gpu: { types: [compute], gpuMemory: 24GB, models: [coop/assistant], trust: verified, slots: 2, queue: 4 }
clusters:
  town: { region: eu/fr, nodes: { door: 1, gpu: 4 } }

users:
  - in: town
    name: households
    people: 2000
    rate: 60000/d # 30 requests per person, if all were free
    demand: azure-conversation-2023
    asks: [{ model: coop/assistant }]

explore:
  question: Do light users outvote heavy ones?
  controls:
    spread:
      label: Inequality of use
      about: The Gini coefficient of demand. At 0 %, all members want the same number of requests.
      set: aggregate.spread
      from: 0%
      to: 60%
      step: 5%
    turnout:
      label: Turnout
      about: The share of members who attend. The quorum is one third.
      set: governance.assembly.turnout
      from: 20%
      to: 100%
      step: 10%
  charts: [bill, demand-met]
  metrics: [adopted metered, adopted mixed, adopted first]
  assumptions:
    - Members know their own use, and vote only for their own gain.
