scenario: refused-late
about: A full disk refuses a write nine seconds late, and is asked again five seconds after that.
seed: 54
duration: 32s
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france:
    region: eu/fr
    nodes:
      gateway: { count: 2 }
      index: { count: 2, types: [index, gateway] }
      helper: { count: 2 }
    economy: { lifeline: 2 }
users:
  - in: france
    people: 30
    rate: 1/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
    until: 32s
  - in: france
    people: 5
    rate: 2/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
    until: 32s
faults:
  - { at: 1s, for: 1s, crash: { nodes: france/helper-2, point: before-ack } }
  - { at: 1s, slow: { within: france, factor: 3.484849 } }
  - { at: 3.1s, restart: [france/index-1, france/helper-2] }
  - { at: 5.5s, stalledDisk: { nodes: france/gateway-1, by: 9087055us } }
  - { at: 7s, fullDisk: france/gateway-1 }
  - { at: 8s, crash: { nodes: france/helper-2, point: before-ack } }
calm: { at: 18s }
parameters: { billingMonth: 1min, lifelineRequests: 2, silence: 4904189us }
