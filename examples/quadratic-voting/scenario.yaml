# Compares quadratic voting with majority rule:
#
#   watershed sweep scenario.yaml --extension quadratic.ts --set governance.rule=majority,quadratic --seeds 1..100

scenario: quadratic-voting
about: >
  Thirty operators vote on four proposals every quarter. On one of them opinions are far apart, so the
  strength of a preference matters as well as its direction.
fidelity: aggregate
duration: 5y
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france: { region: eu/fr, operators: { count: 30 }, nodes: { gateway: 1, index: 1 } }

governance:
  rule: majority
  proposals:
    # An operator's utility is the appeal, plus a gain that depends on the position, plus noise.
    - { name: popular, at: 1mo, every: 3mo, appeal: 0.3, parameters: { tariffNotice: 30d } }
    - { name: unpopular, at: 1mo, every: 3mo, appeal: -0.3, parameters: { tariffNotice: 30d } }
    - { name: close, at: 1mo, every: 3mo, appeal: 0, parameters: { tariffNotice: 30d } }
    - { name: divisive, at: 1mo, every: 3mo, appeal: 1, position: [1, 0], parameters: { tariffNotice: 30d } }
