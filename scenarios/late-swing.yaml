# yaml-language-server: $schema=./scenario.schema.json
# Seven operators vote on a proposal, and three support it. Three opponents collude to vote in the last
# seconds, when the others can no longer respond. The seventh operator does not vote while the proposal is
# ahead. Validators record the leader shortly before the end, so the late change of lead extends the ballot.
# The seventh operator then casts the deciding vote.

scenario: late-swing
about: >
  A group votes in the last seconds, so the ballot is extended and the others can respond.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 7 }
    nodes: { gateway: 2, index: 2, helper: 3 }
    governance:
      ballot: 1min
      people:
        - { operators: [5, 6, 7], are: late }
        - { operators: 4, votes: 0% }
      proposals:
        - at: 30s
          name: try-more-often
          parameters: { retries: 4 }
          for: 1..4
          against: [5, 6, 7]

expect:
  always: [one-decision, ballots-counted]
  sometimes: [decision-extended, decision-passed]
  never: [INTERNAL, decision-rejected]
  eventually: [{ goal: decisions-made, within: 3min }]
