# yaml-language-server: $schema=./scenario.schema.json
# The link between Brazil and the rest of America flaps: it is down for two seconds, then up for three to
# ten. The link of one node in France does the same. Flapping is harder to handle than a clean partition,
# because nodes can overreact to each change. No node that returns in time may be declared dead, each
# request is refused at most once, and the federation must recover fully after the last flap.

scenario: flapping-link
about: >
  A link between clusters and the link of a single node flap for two minutes.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 5 }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 2, planner: 3 }
  brazil:
    region: americas/brazil
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 4 }

peerings: full-mesh

users:
  - in: [france, us-east]
    people: 30
    rate: 40/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3 }
      - { model: lifeos/foresight-v1, weight: 1, regions: anywhere }
  - in: brazil
    people: 30
    rate: 40/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 1 }
      - { model: lifeos/foresight-v1, weight: 1, regions: anywhere }

faults:
  - at: 1.5min
    for: 2min
    flap: { down: [2s, 4s, 9s], up: [3s, 5s, 10s] }
    mustFire: true
    cut: { between: [brazil, others] }
  - at: 1.5min
    for: 2min
    flap: { down: 3s, up: [4s, 8s] }
    mustFire: true
    cut: { isolate: france/helper-1 }

expect:
  always: [one-outcome, one-crossing, partitions-respected]
  never: [noted-dead, INTERNAL]
  sometimes:
    [
      noted-suspected,
      noted-refuted,
      noted-session-down,
      noted-session-up,
      CLUSTER_UNREACHABLE,
      served-federation,
    ]
  eventually:
    - { goal: live-nodes-listed, within: 20s }
    - { goal: directories-converge, within: 20s }
    - { goal: sessions-up, within: 10s }
  levels:
    - { until: 1min, ok: 99.9% }
    # One flapping node must not affect users in France.
    - { phase: during, where: eu, ok: 99% }
    # Half of Brazil's requests need a model in the US, and the link is down half of the time.
    - { phase: during, where: americas/brazil, ok: 50% }
    - { phase: after, ok: 98% }
