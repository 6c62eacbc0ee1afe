# yaml-language-server: $schema=./scenario.schema.json
# Two clusters are run as pilots are: their operators sign admissions, renewals and peerings on a board that the
# nodes replicate. A node applies and is admitted. France then changes the peering and removes an operator, while
# one of its bridges is down. When the bridge returns, it catches up with the decision and the peering.

scenario: signed-boards
about: Operators admit a node, renew admissions and change a peering while one of them is removed.
seed: 1
duration: 4min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
boards: true

clusters:
  france:
    region: eu/fr
    operators: { count: 4, threshold: 2, term: 3min, renewBefore: 2min }
    nodes:
      gateway: 1
      index: 2
      helper: 1
      bridge: 2
      newcomer: { like: helper, joins: 15s }
    governance:
      ballot: 20s
      proposals:
        - { at: 40s, by: 2, name: without-the-first, remove: 1, for: [2, 3, 4] }
  germany:
    region: eu/de
    operators: { count: 2, threshold: 2 }
    nodes: { gateway: 1, index: 1, bridge: 2 }

peerings:
  - { between: [france, germany] }

users:
  - in: germany
    people: 5
    rate: 20/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, regions: [eu] }

orders:
  - { at: 30s, peer: { between: [france, germany], inFlight: 8 } }

faults:
  - { at: 25s, for: 95s, mustFire: true, crash: france/bridge-2 }

expect:
  always: [boards-signed, admission-honoured]
  sometimes: [noted-joined, decision-passed]
  never: [INTERNAL]
  eventually:
    - { goal: membership-agrees, within: 60s }
    - { goal: sessions-up, within: 60s }
