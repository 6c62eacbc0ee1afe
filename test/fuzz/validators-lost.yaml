# Clusters of one, two and three operators lose the quorum of their validators, and continue their logs on spare nodes.
# Two of the validators have decided something in a network partition. One of them returns, which forks that log.

scenario: validators-lost
about: Operators replace their lost validators, and settle the fork that a returning one reveals.
duration: 3min
include: [regions.yaml]

governance:
  ballot: 8s
  recovers: 10s
  proposals:
    - { at: 15s, parameters: { retries: 5 } }
    - { at: 120s, parameters: { retries: 4 } }

clusters:
  one:
    region: eu/fr
    operators: { count: 1 }
    nodes: { node: { types: [gateway, index], count: 2 } }
  two:
    region: eu/fr
    operators: { count: 2 }
    nodes: { node: { types: [gateway, index], count: 4 } }
  three:
    region: eu/fr
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index], count: 5 } }

faults:
  - cut: { between: [[three/node-1, three/node-2], [three/node-3, three/node-4, three/node-5]] }
    at: 14s
    for: 20s
  - { crash: [one/node-1, two/node-2, three/node-2], at: 34s }
  - { crash: three/node-1, at: 34s, for: 40s }

expect:
  sometimes: [decision-contested]
