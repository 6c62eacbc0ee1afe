scenario: sole-host
seed: 3
duration: 2min
include: [../../scenarios/regions.yaml, ../../scenarios/machines.yaml]

templates:
  house: { types: [gateway, pod-host, index], podStorage: 20MB, trust: verified }

clusters:
  france:
    region: eu/fr
    operators: { count: 2 }
    nodes: { house: 1 }

pods:
  - in: france
    people: 4
    each: 2
    rate: 4/s
    size: 10kB
    until: 100s
    policies: [{ allowed: [eu], crossing: true }, {}]
    reads: 30%
    changes: 3%
    visits: 40%
    consent: { standing: 30%, withdrawn: 60%, within: 10s }

orders:
  - { at: 12s, lockOwners: [p1] }

faults:
  - { at: 10s, for: 5s, restore: france/house-1 }
