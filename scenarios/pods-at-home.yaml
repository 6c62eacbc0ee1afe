# yaml-language-server: $schema=./scenario.schema.json
# Three nodes, two in France and one in Germany, each act as a gateway and a pod host. In live mode they are
# three processes, and you use them with `watershed pod`. In the simulator, users write, read, tighten their
# policies and delete pods while one node is down for a while.

scenario: pods-at-home
about: >
  Three nodes store pods in the regions that their owners allow.
seed: 1
duration: 3min
include: [regions.yaml, europe.yaml]

templates:
  host: { types: [gateway, pod-host, index], podStorage: 1GB, maxPod: 16MB, trust: verified }

clusters:
  europe:
    region: eu
    nodes:
      paris: { like: host, region: eu/fr }
      lyon: { like: host, region: eu/fr }
      berlin: { like: host, region: eu/de }

pods:
  - in: europe
    people: 6
    each: 2
    rate: 1/s
    home: eu/fr
    size: 100kB
    policy: { allowed: [eu], crossing: true }
    policies:
      - {}
    changes: 5%
    deletes: 5%
    visits: 5%
    until: 2min

faults:
  - { at: 50s, for: 20s, crash: europe/lyon }

expect:
  always: [pods-at-home, writes-survive, deletion-true, access-consented]
  sometimes: [pod-write, pod-read, pod-rule, pod-certified]
  eventually:
    - { goal: pods-replicated, within: 60s }
