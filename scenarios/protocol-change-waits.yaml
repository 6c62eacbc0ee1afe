# yaml-language-server: $schema=./scenario.schema.json
# Japan is overloaded, and its neighbours have spare capacity. A protocol change lets requests overflow to
# other clusters sooner. It affects every cluster in the federation, and therefore waits for four
# conditions. First, the council approves it after a discussion. Second, an operator in Brazil withdraws its
# objection, which restarts the final comment period. Third, two implementations exist. Fourth, enough
# clusters are ready: France and Brazil are only two of three, and Japan is last. All nodes then enable
# the change by the same decision.

scenario: protocol-change-waits
about: >
  A protocol change waits until an objection is withdrawn and the last cluster is ready.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 }
    governance: { proposals: [{ at: 60s, name: france-is-ready, ready: { overflow: true } }] }
  brazil:
    region: americas/brazil
    exports: all
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 }
    governance: { proposals: [{ at: 90s, name: brazil-is-ready, ready: { overflow: true } }] }
  japan:
    region: asia-pac/japan
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 1 }
    governance: { proposals: [{ at: 190s, name: japan-is-ready, ready: { overflow: true } }] }
peerings: full-mesh

governance:
  ballot: 20s # represents a week
  council:
    proposals:
      - { at: 50s, name: overflow, protocol: { overflow: true }, against: 9 }
      - { at: 60s, by: 1, name: first-program, implements: { overflow: acme-2 } }
      - { at: 60s, by: 4, name: second-program, implements: { overflow: other-7 } }
      - { at: 120s, by: 4, name: too-soon, objects: { overflow: true } }
      - { at: 160s, by: 4, name: all-right, objects: { overflow: false } }

users:
  - in: japan
    people: 10
    rate: 40/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [asia-pac, eu, americas] }]

expect:
  always: [one-decision, ballots-counted, protocol-agreed]
  sometimes: [decision-passed, noted-setting, served-federation]
  never: [INTERNAL, decision-contested]
