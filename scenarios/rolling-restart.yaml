# yaml-language-server: $schema=./scenario.schema.json
# All nodes of a cluster are upgraded in turn. Each is down for eight seconds, and the next one stops five
# seconds after the previous one is ready. Every essential role has two nodes, so users should not notice.

scenario: rolling-restart
about: >
  Every node in France is restarted in turn, under load.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, helper: 3, thinker: 2 }
  germany:
    region: eu/de
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3 }

peerings: full-mesh

users:
  - in: [france, germany]
    people: 40
    rate: 40/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3 }
      - { model: lifeos/sense-maker-v1, weight: 1, minTrust: verified, regions: [eu] }

# Each restart waits for the previous node's second `node.ready` event.
x-next: &next { for: 8s, mustFire: true }
faults:
  - { at: 1min, <<: *next, crash: france/index-1 }
  - { after: { event: node.ready(france/index-1), nth: 2, delay: 5s }, <<: *next, crash: france/index-2 }
  - { after: { event: node.ready(france/index-2), nth: 2, delay: 5s }, <<: *next, crash: france/bridge-1 }
  - { after: { event: node.ready(france/bridge-1), nth: 2, delay: 5s }, <<: *next, crash: france/bridge-2 }
  - { after: { event: node.ready(france/bridge-2), nth: 2, delay: 5s }, <<: *next, crash: france/helper-1 }
  - { after: { event: node.ready(france/helper-1), nth: 2, delay: 5s }, <<: *next, crash: france/helper-2 }
  - { after: { event: node.ready(france/helper-2), nth: 2, delay: 5s }, <<: *next, crash: france/helper-3 }
  - { after: { event: node.ready(france/helper-3), nth: 2, delay: 5s }, <<: *next, crash: france/thinker-1 }
  - { after: { event: node.ready(france/thinker-1), nth: 2, delay: 5s }, <<: *next, crash: france/thinker-2 }
  - { after: { event: node.ready(france/thinker-2), nth: 2, delay: 5s }, <<: *next, crash: france/gateway-1 }
  - { after: { event: node.ready(france/gateway-1), nth: 2, delay: 5s }, <<: *next, crash: france/gateway-2 }

expect:
  always: [one-outcome, trust-honoured, deadlines-kept]
  never: [given-up-falsely, INTERNAL]
  sometimes: [noted-suspected, noted-ready, noted-session-down, noted-session-up]
  eventually:
    - { goal: nodes-ready, within: 10s }
    - { goal: live-nodes-listed, within: 20s }
    - { goal: directories-converge, within: 20s }
    - { goal: sessions-up, within: 20s }
  levels:
    - { phase: before, ok: 99.9% }
    # Only the requests in flight at a restarting gateway may be lost.
    - { phase: during, where: eu/fr, ok: 94% }
    - { phase: during, where: eu/de, ok: 98% }
    - { phase: after, ok: 99.9% }
