# yaml-language-server: $schema=../../scenarios/scenario.schema.json
scenario: half-removed
about: A founder admits two operators, and they permanently remove one of two gateways.
seed: 1
duration: 120s
start: settled
include: [regions.yaml, models.yaml, machines.yaml]

templates:
  door: { types: [gateway, index], trust: verified }

clusters:
  town:
    region: eu/fr
    operators: { count: 1 }
    nodes: { door: 2, helper: 3 }
    governance:
      tellers: [town/helper-1]
      ballot: 5s
      looks: 1s
      tracks: { emergency: { lasts: 20s }, membership: { probation: 0s } }
      proposals:
        - { at: 10s, name: second, admit: town/helper-2, majoritySigns: true, for: [1] }
        - { at: 25s, name: third, admit: town/helper-3, majoritySigns: true, for: [1, 2] }
        - { at: 45s, name: out, track: emergency, nodes: { town/door-2: false }, permanent: true, for: [1, 2, 3] }
