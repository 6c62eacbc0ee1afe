scenario: council
about: >
  Nine clusters have one council seat each. Paris has 100 operators, and the others have five. Each member votes
  with the majority of its cluster.
fidelity: aggregate
duration: 10y
include: [regions.yaml]

aggregate: { mandate: cluster }

templates:
  door: { types: [gateway, index], trust: verified }

clusters:
  paris: { region: eu/fr, operators: { count: 100 }, nodes: { door: 1 } }
  lyon: { region: eu/fr, operators: { count: 5 }, nodes: { door: 1 } }
  berlin: { region: eu/de, operators: { count: 5 }, nodes: { door: 1 } }
  boston: { region: americas/us-east, operators: { count: 5 }, nodes: { door: 1 } }
  oakland: { region: americas/us-west, operators: { count: 5 }, nodes: { door: 1 } }
  recife: { region: americas/brazil, operators: { count: 5 }, nodes: { door: 1 } }
  osaka: { region: asia-pac/japan, operators: { count: 5 }, nodes: { door: 1 } }
  busan: { region: asia-pac/korea, operators: { count: 5 }, nodes: { door: 1 } }
  perth: { region: asia-pac/australia, operators: { count: 5 }, nodes: { door: 1 } }

governance:
  council:
    people: [{ operators: paris, weight: 4.47 }] # the square root of 100 / 5
    # With an appeal of 0, each operator is for or against each month's motion at random.
    proposals: [{ name: motion, at: 1mo, every: 1mo, limits: { most: { tariffRise: 10% } }, appeal: 0 }]
