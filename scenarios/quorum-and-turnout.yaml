# yaml-language-server: $schema=./scenario.schema.json
#
# Sixteen organisations run a cluster together, and most of them seldom vote. A few have agreed among themselves: they always do, for
# what helps them and against what helps the others. Which rule of counting lets the cluster do what most of its operators want?
# docs/studies/quorum-and-turnout.md asks that of this file.

scenario: quorum-and-turnout
about: Most operators seldom vote, and a few who have agreed among themselves always do.
seed: 1
duration: 80s
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 16 }, nodes: { gateway: 14, index: 2 } }

governance:
  ballot: 30s # stands for a week
  looks: 10s
  swing: 0s # no ballot is extended: only the quorum is asked about
  tracks:
    policy: { quorum: 33% }
  people:
    - { operators: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16], votes: 20% }
    # What is said last of an operator holds: these always vote, as the first of them wants.
    - { operators: [1, 2], are: colluding }
  proposals:
    # What the first wants, and hardly anybody else.
    - { at: 10s, by: 1, name: for-few-1, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-2, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-3, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-4, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    # What most want: the first does not want two of these, and thinks of the others as anybody does.
    - { at: 10s, by: 16, name: for-most-1, parameters: { retries: 2 }, against: 1, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-2, parameters: { retries: 2 }, against: 1, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-3, parameters: { retries: 2 }, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-4, parameters: { retries: 2 }, appeal: 0.8 }

expect:
  always: [one-decision, ballots-counted]
  never: [INTERNAL, decision-contested]
  eventually: [{ goal: decisions-made, within: 1min }] # sixteen count eight ballots, one after the other
