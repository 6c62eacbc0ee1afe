# yaml-language-server: $schema=./scenario.schema.json
# Demand is three times the cluster's capacity, and most of it comes from five heavy users. Each user has
# two free lifeline requests a day, which are served first. Light users therefore barely notice the
# overload, while most requests of the heavy users are refused immediately. A day lasts 30 seconds here.

scenario: lifelines-hold
about: >
  A cluster is heavily overloaded, but every user's lifeline requests are still served.
seed: 1
duration: 100s
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 2, helper: 3 }
economy: { lifeline: 2 }
parameters: { billingDay: 30s, billingMonth: 1min, lifelineRequests: 2 }

users:
  - in: france
    people: 30
    rate: 0.5/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
  - in: france
    people: 5
    rate: 9/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

expect:
  sometimes: [OVERLOADED]
  never: [INTERNAL, money-lifeline-refused]
