# yaml-language-server: $schema=./scenario.schema.json
# Three of five operators vote to remove the fifth. The proposal fails, because membership changes need two
# thirds of the votes. Later the fourth operator changes its mind, and the same proposal passes. The fifth
# operator then loses its vote and its validator, and its next proposal is ignored.

scenario: operator-removed
about: A bare majority cannot remove an operator; two thirds can.
seed: 1
duration: 7min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 5 }
    nodes: { gateway: 2, index: 2, helper: 3 }
    governance:
      ballot: 1min
      proposals:
        - { at: 20s, by: 1, name: without-the-fifth, remove: 5, for: [1, 2, 3], against: [4, 5] }
        - { at: 2min, by: 1, name: without-it-after-all, remove: 5, for: 1..4, against: 5 }
        - { at: 5min, by: 5, name: too-late, parameters: { retries: 0 } }

expect:
  always: [one-decision, ballots-counted]
  sometimes: [decision-rejected, decision-passed]
  never: [INTERNAL, decision-contested, noted-setting]
