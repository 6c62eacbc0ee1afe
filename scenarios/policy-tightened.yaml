# yaml-language-server: $schema=./scenario.schema.json
# Owners who allowed their data anywhere in Europe restrict it to France, and some later relax the policy
# again. The changes happen while France and Germany are partitioned, or while nodes are paused. Once a
# change is confirmed to the owner, no data is sent to a forbidden region, because a node whose policy lease
# has expired sends nothing. The replicas in Germany are erased after new ones exist in France.

scenario: policy-tightened
about: >
  A stricter policy applies everywhere as soon as it is confirmed, even during a network partition.
seed: 1
duration: 8min
include: [regions.yaml, europe.yaml, machines.yaml]

clusters:
  europe:
    region: eu
    nodes:
      gateway: { count: 2, region: eu/fr }
      index: { count: 1, region: eu/fr }
      french: { like: pods, count: 3, region: eu/fr }
      german: { like: pods, count: 3, region: eu/de }

pods:
  - in: europe
    people: 10
    each: 2
    rate: 2/s
    size: 200kB
    home: eu/fr
    policy: { allowed: [eu], crossing: true }
    policies:
      - {}
      - { allowed: [eu/de, eu/fr], crossing: true, required: eu/fr }
    changes: 8%
    until: 350s

faults:
  - { at: 60s, for: 40s, cut: { between: [europe/french, europe/german] } }
  - { at: 130s, for: 25s, pause: europe/german-1 }
  - { at: 170s, for: 30s, hold: { isolate: europe/german-2 } }
  - { at: 220s, for: 30s, crash: europe/german-3 }
  - { at: 270s, for: 40s, cut: { isolate: europe/french-1 } }
  - { at: 320s, for: 20s, crash: { nodes: europe/french-2, point: before-ack } }

expect:
  always: [pods-at-home, writes-survive]
  sometimes: [pod-rule, pod-write]
  eventually:
    - { goal: pods-replicated, within: 90s }
