scenario: appointed
about: >
  Five unequal clusters in one region appoint one council member each. Each member votes with the majority of its
  cluster.
fidelity: aggregate
duration: 10y
include: [regions.yaml]

aggregate: { mandate: cluster }

templates:
  door: { types: [gateway, index], trust: verified }

clusters:
  paris: { region: eu/fr, operators: { count: 81 }, nodes: { door: 1 } }
  lyon: { region: eu/fr, operators: { count: 25 }, nodes: { door: 1 } }
  lille: { region: eu/fr, operators: { count: 9 }, nodes: { door: 1 } }
  nantes: { region: eu/fr, operators: { count: 5 }, nodes: { door: 1 } }
  brest: { region: eu/fr, operators: { count: 3 }, nodes: { door: 1 } }

governance:
  council:
    seats: [paris, lyon, lille, nantes, brest]
    # With an appeal of 0, each operator is for or against each month's motion at random.
    proposals: [{ name: motion, at: 1mo, every: 1mo, limits: { most: { tariffRise: 10% } }, appeal: 0 }]
    people:
      - { operators: paris, weight: 1 }
      - { operators: lyon, weight: 1 }
      - { operators: lille, weight: 1 }
      - { operators: nantes, weight: 1 }
      - { operators: brest, weight: 1 }
