# yaml-language-server: $schema=./scenario.schema.json
# Gateways crash repeatedly at the worst moment: after storing the usage record, but before sending the
# answer. Clients retry with the same idempotency key, and the model runs again. Each answer must be billed
# only once.

scenario: billed-once
about: >
  Gateways crash and clients retry, but each answer is billed once.
seed: 1
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 2, helper: 3 }
economy: { lifeline: 0, prepaid: 0 }
parameters: { billingMonth: 1min, billingDay: 10s, lifelineRequests: 0 }

users:
  - in: france
    people: 5
    rate: 2/s # total for all five users
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

faults:
  - { at: 20s, for: 1s, every: 7s, crash: { nodes: france/gateway-1, point: before-ack } }
  - { at: 25s, for: 1s, every: 9s, crash: { nodes: france/gateway-2, point: before-ack } }

expect:
  sometimes: [money-retried]
  never: [INTERNAL, money-billed-twice]
