# yaml-language-server: $schema=./scenario.schema.json
# A council has three seats for each of three regions. Four operators in France stand for election, each
# ranks all four, and three are elected. Later, two thirds of the region vote to recall the first. The seat
# goes to the runner-up from the original ballots, without a new election. The council only verifies the
# region's decisions.

scenario: seat-recalled
about: >
  A region elects its council members and recalls one, who is replaced by the runner-up.
seed: 1
duration: 3min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 4 }, nodes: { gateway: 1, index: 1, bridge: 1, helper: 1 } }
  brazil: { region: americas/brazil, operators: { count: 3 }, nodes: { gateway: 1, index: 1, bridge: 1 } }
  japan: { region: asia-pac/japan, operators: { count: 3 }, nodes: { gateway: 1, index: 1, bridge: 1 } }
peerings: full-mesh

governance:
  ballot: 20s # represents a week
  regions:
    eu:
      proposals:
        - { at: 40s, name: three-seats, elect: 1..4 }
        - { at: 90s, name: not-this-one, recall: 1 }
  council: {}

expect:
  always: [one-decision, ballots-counted]
  sometimes: [decision-passed]
  never: [INTERNAL, decision-contested]
  eventually: [{ goal: decisions-made, within: 2min }]
