# yaml-language-server: $schema=./scenario.schema.json
# A third of a cluster's accelerators fail many of their jobs. Retries are disabled, so many users get
# errors. The operators vote to retry failed requests on other nodes. Every node applies the decision
# without a restart, and the success rate rises.

scenario: retries-under-load
about: >
  Operators vote to enable retries in a running cluster, and the success rate rises.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { gateway: 2, index: 2, helper: 6 }
    governance:
      ballot: 1min
      proposals:
        - { at: 1min, by: 2, name: try-elsewhere, parameters: { retries: 3, retryBudget: 100% } }
parameters: { retries: 0 }

users:
  - in: france
    people: 20
    rate: 4/s
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]

faults:
  - { at: 0s, failingAccelerator: { nodes: [france/helper-1, france/helper-2], chance: 60% } }

expect:
  always: [decisions-act]
  sometimes: [decision-passed, noted-setting]
  levels:
    - { until: 2min, ok: 75% } # about 84 %
    - { from: 150s, ok: 98% }
