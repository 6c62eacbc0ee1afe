# The sensitivity check of docs/studies/quorum-and-turnout.md. The bloc is about an eighth of the operators, like the bloc of
# two in scenarios/quorum-and-turnout.yaml, and the proposals have the same appeal.

scenario: quorum-large
about: Most of 100 operators rarely vote, while a bloc of twelve always does.
fidelity: aggregate
duration: 1mo
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 100 }, nodes: { gateway: 1, index: 1 } }

governance:
  quorum: 33%
  people:
    - { operators: 1..100, votes: 20% }
    - { operators: 1..12, are: colluding, votes: 100% }
  proposals:
    - { name: for-few-1, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-2, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-3, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-few-4, at: 1d, for: 1, appeal: -0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-1, at: 1d, against: 1, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-2, at: 1d, against: 1, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-3, at: 1d, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }
    - { name: for-most-4, at: 1d, by: 100, appeal: 0.8, parameters: { tariffNotice: 30d } }

# To try other rules with sliders: watershed explore quorum-large.yaml
explore:
  question: Which quorum stops a small bloc without blocking everyone?
  seeds: 20
  controls:
    quorum:
      label: Quorum
      about: The share of operators who must vote for a decision to count.
      set: governance.quorum
      from: 5%
      to: 60%
      step: 5%
    turnout:
      label: Turnout
      about: The chance that an operator outside the bloc votes on a proposal.
      set: governance.people.0.votes
      from: 5%
      to: 100%
      step: 5%
  assumptions:
    - The bloc supports four proposals that most operators oppose, and opposes two of four that most want.
    - Turnout does not depend on the quorum or on the proposal.
