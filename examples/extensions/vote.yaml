scenario: vote
about: Five operators vote on one proposal. Three of them abstain unless they care a lot.
duration: 50s
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  town: { region: eu/fr, operators: { count: 5 }, nodes: { gateway: 3, index: 2 } }

governance:
  ballot: 20s
  swing: 0s
  people:
    - { operators: [1, 2, 3], behaviour: { name: cautious, margin: 2 } }
  proposals:
    - { at: 10s, name: more-retries, parameters: { retries: 3 }, appeal: 0.5 }
