# What would a metered tariff do to our members? docs/guides/tariff-vote.md explains this file.
# The members in members.csv are invented.

scenario: coop
about: A flat fee, compared with two tariffs that bring in the same revenue.
fidelity: aggregate
duration: 1y
include: [regions.yaml]

members:
  - file: members.csv

economy:
  # Today's tariff
  fixed: 12EUR
  lifeline: 5
  prepaid: 0
  blocks: [{ price: 0EUR }]
  tariffs:
    mixed: { from: 3mo, fixed: 9EUR, equalRevenue: blocks }
    metered: { from: 3mo, fixed: 4EUR, equalRevenue: blocks }
  # The monthly costs. Without the next two keys, 35 % of the revenue would be spent as well.
  jobs: 0%
  levy: 0%
  spending: [{ at: 0s, every: 1mo, for: operations, amount: 700EUR }]
  # An assumption: the mean value of an answer, which decides how members respond to prices.
  people: { worth: 0.10EUR }
parameters: { lifelineRequests: 5 }

# The members vote, each by their own gain or loss.
governance:
  assembly: { limitsRises: false }

models: { assistant: { memory: 16GB, reads: 8000, writes: 60 } }
clusters:
  coop:
    region: eu/fr
    nodes:
      gateway: { types: [gateway, index], trust: verified }
      gpu: { types: [compute], trust: verified, gpuMemory: 24GB, models: [assistant], slots: 16 }
