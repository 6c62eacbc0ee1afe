scenario: pod-nodes-demoted
about: Writes are refused in one cluster whose only gateway is demoted, and in another whose only pod host is.
duration: 25s
include: [regions.yaml, machines.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: {}, index: {}, pods: {} } }
  germany: { region: eu/de, nodes: { gateway: {}, index: {}, pods: {} } }
pods:
  - { in: france, people: 1, rate: 60/min, until: 25s }
  - { in: germany, people: 1, rate: 60/min, until: 25s }
orders:
  - { at: 1s, demote: { nodes: france/gateway-1, to: peer } }
  - { at: 1s, demote: { nodes: germany/pods-1, to: peer } }
