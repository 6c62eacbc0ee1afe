scenario: prefix
about: Four servers with prefix caches answer questions about twenty long documents.
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml]
clusters:
  france:
    region: eu/fr
    routing: { name: by-prefix }
    nodes: { gateway: 1, index: 1, h100: { count: 4, prefixCache: 60000 } }
traces:
  - file: prefix.csv
    columns: { prefix: document }
    prefixBlock: 4096
    model: meta/llama-2-70b
    streamed: 100%
