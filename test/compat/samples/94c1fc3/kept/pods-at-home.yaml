# yaml-language-server: $schema=./scenario.schema.json
#
# What people write stays at home, on three machines that one can own: two in France, one in Germany. Each of them takes people in,
# and keeps their pods. Run live these are three processes, and `watershed pod` is you; the same file runs in the simulator, with
# people who write, read, forbid what they had allowed, and delete, while one machine is lost for a while.

scenario: pods-at-home
about: Three machines keep what people entrust to them, where they have said.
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
