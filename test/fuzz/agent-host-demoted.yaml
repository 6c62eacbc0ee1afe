scenario: agent-host-demoted
about: The host of an agent is demoted between two steps.
seed: 6
duration: 22s
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: {}, index: {}, helper: { count: 2 } } }
agents:
  - in: france
    people: 1
    rate: 20/min
    steps: [lifeos/memory-retriever-v1, lifeos/memory-retriever-v1]
    minTrust: community
    until: 22s
orders:
  - { at: 20s, demote: { nodes: france/helper-2, to: experimental } }
