scenario: level-zero
about: A Byzantine index node tells a gateway that its trust level is 0.
seed: 14
duration: 18s
include: [regions.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: {}, index: {} } }
  germany: { region: eu/de, nodes: { gateway: {}, index: {} } }
users:
  - in: eu
    people: 1
    rate: 30/min
    demand: azure-conversation-2023
    asks: [{ model: meta/llama-2-70b }]
    until: 18s
orders:
  - { at: 1s, join: germany/index-1 }
faults:
  - at: 1s
    flap: { down: [3734953us, 5064969us], up: [601729us, 2295935us] }
    restore: germany/index-1
malice:
  - { node: germany/index-1, as: document-forger }
