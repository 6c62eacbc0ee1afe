# yaml-language-server: $schema=./scenario.schema.json
# Of four operators, two support a proposal and one opposes it. A thief has the fourth operator's key, which
# votes yes at one node and no at another. The two signed ballots prove equivocation, so neither is counted.
# All nodes reach the same result: two votes to one.

scenario: captured-key
about: >
  A stolen key casts two conflicting votes. Neither is counted, and all nodes agree on the result.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 4 }
    nodes: { gateway: 2, index: 2, helper: 2 }
    governance:
      ballot: 1min
      people: [{ operators: 4, are: captured }]
      proposals:
        - { at: 30s, name: try-more-often, parameters: { retries: 4 }, for: [1, 2], against: 3 }

faults:
  - { at: 40s, for: 30s, loss: { within: france, chance: 20% } }

expect:
  always: [one-decision, ballots-counted]
  sometimes: [decision-passed]
  never: [INTERNAL, decision-contested]
  eventually: [{ goal: decisions-made, within: 2min }]
