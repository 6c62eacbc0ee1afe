# yaml-language-server: $schema=./scenario.schema.json
#
# Users in France and Germany ask for streamed answers. Some cancel, and a few send prompts that are too long. France has no
# large model, so those streams cross two bridges. The link between the clusters is cut for longer than a stream waits, so
# the streams on it end with an error and are not retried.

scenario: streaming
about: Streamed answers, cancellations and invalid requests in two clusters, with a network partition in mid-stream.
seed: 1
duration: 3min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france: { region: eu/fr, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, helper: 2 } }
  germany: { region: eu/de, exports: all, nodes: { gateway: 1, index: 1, bridge: 1, helper: 1, thinker: 2 } }

peerings: full-mesh

users:
  - in: eu
    people: 20
    rate: 30/min
    until: 2min
    demand: azure-conversation-2023
    streamed: 90%
    cancelled: 15%
    invalid: 8%
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 2 }
      - { model: lifeos/sense-maker-v1, regions: [eu] }
  # Streams that are still open when the link is cut.
  - in: france
    people: 20
    rate: 3/s
    from: 55s
    until: 1min
    demand: azure-conversation-2023
    streamed: 100%
    asks:
      - { model: lifeos/sense-maker-v1, regions: [eu] }

faults:
  - at: 1min
    for: 45s
    cut: { between: [france, germany] }

expect:
  okAtLeast: 65% # the invalid requests and the cut streams fail on purpose
  sometimes: [UNKNOWN_OUTCOME, INVALID_REQUEST]
  never: [INTERNAL]
