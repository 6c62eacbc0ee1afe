# yaml-language-server: $schema=./scenario.schema.json
# Sixteen operators run a cluster, and most rarely vote. A few collude: they always vote, for their own
# interests and against those of the others. docs/studies/quorum-and-turnout.md uses this scenario to find
# the voting rule that best reflects the majority.

scenario: quorum-and-turnout
about: >
  Most operators rarely vote, while a small colluding group always does.
seed: 1
duration: 80s
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 16 }, nodes: { gateway: 14, index: 2 } }

governance:
  ballot: 30s # represents a week
  looks: 10s
  swing: 0s # disables extensions, because the study is only about the quorum
  tracks:
    policy: { quorum: 33% }
  people:
    - { operators: 1..16, votes: 20% }
    # Later entries override earlier ones. These operators always vote like the first of them.
    - { operators: [1, 2], are: colluding, votes: 100% }
  proposals:
    # Proposals that the first colluder supports and most operators oppose.
    - { at: 10s, by: 1, name: for-few-1, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-2, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-3, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    - { at: 10s, by: 1, name: for-few-4, parameters: { retries: 3 }, for: 1, appeal: -0.8 }
    # Proposals that most operators support. The first colluder opposes two of them.
    - { at: 10s, by: 16, name: for-most-1, parameters: { retries: 2 }, against: 1, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-2, parameters: { retries: 2 }, against: 1, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-3, parameters: { retries: 2 }, appeal: 0.8 }
    - { at: 10s, by: 16, name: for-most-4, parameters: { retries: 2 }, appeal: 0.8 }

expect:
  always: [one-decision, ballots-counted]
  never: [INTERNAL, decision-contested]
  eventually: [{ goal: decisions-made, within: 1min }] # sixteen validators count eight ballots in sequence
