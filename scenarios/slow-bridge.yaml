# yaml-language-server: $schema=./scenario.schema.json
# One of US East's two bridges becomes slow but keeps accepting requests. A slow node is harder to handle
# than a dead one, because callers keep waiting for it. Germany's bridges measure its higher latency and
# mostly choose the other bridge. After a timeout, a caller's circuit breaker skips it for a while.
# Its neighbours repeatedly suspect it, and it refutes each suspicion late.

scenario: slow-bridge
about: >
  One of two bridges adds seconds of latency for two minutes, and requests shift to the other.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  germany: # has no planner model, so America serves those requests
    region: eu/de
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, helper: 4 }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3, planner: 4 }

peerings: full-mesh

users:
  - in: germany
    people: 60
    rate: 90/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/foresight-v1, weight: 2, regions: anywhere }
      - { model: lifeos/memory-retriever-v1, weight: 1 }
  - in: us-east
    people: 20
    rate: 30/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1 }
  # Short requests as the delay begins, so that some reach the slow bridge before callers have measured it.
  - in: germany
    people: 60
    rate: 10/s
    from: 90s
    until: 93s
    demand: azure-conversation-2023
    maxTokens: 10
    asks:
      - { model: lifeos/foresight-v1, regions: anywhere }

parameters: { breakerFailures: 1 }

faults:
  - { at: 1.5min, for: 2min, mustFire: true, delay: { isolate: us-east/bridge-1, by: [500ms, 2s, 4s] } }

expect:
  always: [one-outcome, one-crossing, deadlines-kept]
  never: [noted-dead, INTERNAL, UNKNOWN_OUTCOME]
  sometimes: [served-federation, noted-suspected, noted-refuted, noted-ejected]
  eventually:
    - { goal: live-nodes-listed, within: 20s }
    - { goal: sessions-up, within: 20s }
  levels:
    - { until: 1min, ok: 99.9%, p95: 20s }
    - { phase: during, ok: 98%, p95: 25s }
    - { phase: after, ok: 99.5%, p95: 20s }
