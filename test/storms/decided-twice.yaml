# Beyond what the protocol promises, and so drawn by no storm: the only teller of a cluster is put back from a backup while nobody
# can tell it what it has decided since.

scenario: decided-twice
about: A lone teller forgets a decision and makes another in its place; that is found out when the split heals.
duration: 2min
include: [regions.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 1 }
    nodes: { teller: { types: [gateway, index] }, other: { types: [gateway, index], count: 2 } }
    governance:
      ballot: 8s
      proposals:
        - { at: 15s, parameters: { retries: 5 } }
        - { at: 45s, parameters: { retries: 4 } }

faults:
  - { restore: france/teller-1, at: 12s, for: 25s }
  - { cut: { between: [france/teller-1, france/other] }, at: 35s, for: 40s }

expect:
  sometimes: [decision-contested]
