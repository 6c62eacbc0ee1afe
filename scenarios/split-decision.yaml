# yaml-language-server: $schema=./scenario.schema.json
# Five operators of a cluster in France vote on the retry limit. Just before the ballot ends, a network
# partition separates two of their validators from the other three, and each side receives different votes.
# Neither side can decide, because a quorum is four of five. After the partition heals, one decision is made
# with the votes of both sides, and all nodes apply it. The decision log must never fork.

scenario: split-decision
about: >
  A ballot ends during a network partition. The decision waits for the heal and is made once.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 5 }
    nodes: { gateway: 2, index: 2, helper: 3 }
    governance:
      ballot: 1min # represents a week; the other durations scale with it
      proposals:
        - { at: 30s, by: 2, name: try-more-often, parameters: { retries: 4 }, against: 5 }

faults:
  - { at: 70s, for: 80s, cut: { isolate: [france/index-2, france/helper-1] } }

expect:
  always: [one-decision, ballots-counted, decisions-act]
  sometimes: [decision-passed, noted-setting]
  never: [INTERNAL, decision-contested]
  eventually: [{ goal: decisions-made, within: 60s }]
