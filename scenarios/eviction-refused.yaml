# yaml-language-server: $schema=./scenario.schema.json
# Nine operators from three regions form a council. Eight vote to evict a cluster in Japan, which suspends
# all its peerings. Brazil then votes to keep its own peering with Japan, so Japanese users lose access to
# France but not to Brazil. Both decisions stay on record. Each node in Brazil reports the divergence, the
# two decisions and the one that applies.

scenario: eviction-refused
about: >
  A council evicts a cluster, and another cluster votes to keep its peering with it.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    {
      region: eu/fr,
      exports: all,
      operators: { count: 3 },
      nodes: { gateway: 1, index: 1, bridge: 1, helper: 2 },
    }
  brazil:
    region: americas/brazil
    exports: all
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 2 }
    governance: { proposals: [{ at: 100s, name: keep-japan, peerings: { japan: true } }] }
  japan: { region: asia-pac/japan, nodes: { gateway: 1, index: 1, bridge: 1 } }
  korea: { region: asia-pac/korea, operators: { count: 2 }, nodes: { gateway: 1, index: 1, bridge: 1 } }
peerings: full-mesh

governance:
  ballot: 30s # represents a week
  council:
    proposals: [{ at: 100s, name: without-japan, peerings: { japan: false }, against: japan }]

users:
  - in: japan
    people: 10
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [asia-pac, americas] }]

expect:
  always: [one-decision, ballots-counted, decisions-act]
  sometimes: [decision-passed, noted-setting, noted-diverged, served-federation]
  never: [INTERNAL, decision-contested]
