# The only validator of a cluster loses synced writes while no node can send it its later decisions.
# It cannot know of the loss, so its next decision forks the log.

scenario: decided-twice
about: A lone validator loses a decision and makes a conflicting one. The fork is detected when the partition heals.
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
  - { lostWrite: france/teller-1, at: 12s, for: 26s }
  - { restart: france/teller-1, at: 37s }
  - { cut: { between: [france/teller-1, france/other] }, at: 35s, for: 40s }

expect:
  sometimes: [decision-contested]
