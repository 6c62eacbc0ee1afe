# yaml-language-server: $schema=./scenario.schema.json
#
# France and Germany each serve Llama 2 70B from one server with eight GPUs: A100s in France, and H100s in Germany. Both get
# the same demand, which rises fivefold for 30 seconds. The batches grow, and every request in them slows down.

scenario: gpu-batching
about: A burst of requests on an A100 server and an H100 server, with measured times that depend on the batch.
seed: 1
duration: 3min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]

clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, a100: 1 } }
  germany: { region: eu/de, nodes: { gateway: 1, index: 1, h100: 1 } }

users:
  - in: eu
    people: 20
    rate: 30/min
    deadline: 60s
    demand: azure-conversation-2023
    streamed: 20%
    asks: [{ model: meta/llama-2-70b }]
  - in: eu
    people: 100
    rate: 2/s
    from: 15s
    until: 45s
    deadline: 60s
    demand: azure-conversation-2023
    asks: [{ model: meta/llama-2-70b }]

expect:
  okAtLeast: 90%
  never: [INTERNAL]
