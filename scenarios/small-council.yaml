# yaml-language-server: $schema=./scenario.schema.json

# France and Brazil found a council with one appointed seat each, and limit retries. Japan votes to follow the
# council, which gives it a seat. France then appoints another seat holder, and Brazil leaves. The limit ends
# in Brazil, and stays in France and Japan.

scenario: small-council
about: >
  Two clusters found a council. A third joins, one changes its seat holder, and one leaves.
seed: 1
duration: 2min
include: [regions.yaml]

templates:
  member: { types: [gateway, index, bridge], trust: verified }

clusters:
  france:
    region: eu/fr
    operators: { count: 2 }
    nodes: { member: 2 }
    governance: { proposals: [{ at: 60s, name: new-holder, seat: 2 }] }
  brazil:
    region: americas/brazil
    nodes: { member: 2 }
    governance: { proposals: [{ at: 80s, name: leave, follow: { council: false } }] }
  japan:
    region: asia-pac/japan
    nodes: { member: 2 }
    governance: { proposals: [{ at: 10s, name: join, follow: { council: true } }] }

peerings: full-mesh

governance:
  ballot: 8s # represents a week
  council:
    seats: [france, brazil]
    reviewers: 1
    proposals:
      - { at: 30s, name: few-retries, limits: { most: { retries: 1 } } }
      - { at: 40s, name: admit-japan, clusters: { japan: true } }

expect:
  always: [one-decision, ballots-counted, decisions-act, seats-appointed]
  sometimes: [decision-passed, noted-setting]
  never: [INTERNAL, decision-contested]
