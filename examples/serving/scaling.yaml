scenario: scaling
about: Demand rises sixfold for two minutes, and a server takes 30 seconds to start.
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
objective: { firstToken: 1s }
clusters:
  france:
    region: eu/fr
    nodes: { gateway: 1, index: 1, h100: { count: 4, slots: 8 } }
    scaling: { policy: fixed, startup: 30s }
users:
  - &steady
    in: france
    people: 20
    rate: 20/min
    streamed: 100%
    demand: azure-conversation-2023
    asks: [{ model: meta/llama-2-70b }]
  - { <<: *steady, rate: 100/min, from: 2min, until: 4min }
