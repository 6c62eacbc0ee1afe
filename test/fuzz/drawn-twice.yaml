scenario: drawn-twice
about: The only recovery probe that counts is routed to the node that stays slow.
seed: 958
duration: 40s
start: settled
startsWithin: 290344us
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france:
    region: eu/fr
    nodes:
      gateway: { count: 2 }
      index: { count: 2, types: [index, gateway] }
      helper: { count: 3 }
    economy:
      lifeline: 2
      blocks: [{ price: 0.007338EUR }]
      prepaid: 0
      people: { late: 49%, never: 5%, close: 28% }
users:
  - in: france
    people: 5
    rate: 2/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
    until: 40s
faults:
  - { at: 16.5s, slowAccelerator: { nodes: france/helper-3, to: 1.0014% } }
  - { at: 16.9s, cut: { within: france } }
calm: { at: 19.2s, within: 44s }
parameters: { billingMonth: 17s, lifelineRequests: 0, findTimeout: 720625us, retransmitMult: 3 }
