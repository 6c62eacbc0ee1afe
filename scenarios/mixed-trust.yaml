# yaml-language-server: $schema=./scenario.schema.json
# A small cluster has pod hosts at several trust levels: one verified host per country, some community
# hosts, and peers, which may store encrypted pods but never their keys. However the hosts are ranked for a
# pod, every write must remain readable after one disk is lost, and a reader who is authorised for one use
# must find a host that serves it.

scenario: mixed-trust
about: >
  Pod hosts at different trust levels store encrypted and plaintext pods.
seed: 1
duration: 2min
include: [regions.yaml, europe.yaml, machines.yaml]

clusters:
  europe:
    region: eu
    nodes:
      gateway: { count: 2, region: eu/fr }
      index: { count: 1, region: eu/fr }
      paris: { like: pods, region: eu/fr }
      lyon: { like: pods, region: eu/fr, trust: community }
      village: { like: pods, count: 2, region: eu/fr, trust: peer }
      berlin: { like: pods, region: eu/de }
      bonn: { like: pods, region: eu/de, trust: community }

pods:
  # Encrypted pods in France, where two of four hosts may hold the key.
  - &people
    in: europe
    people: 4
    each: 2
    rate: 60/min
    size: 20kB
    home: eu/fr
    from: 8s
    until: 80s
    policy: { sealed: true }
    visits: 30%
    consent: { uses: 1, within: 10s }
  # Plaintext pods, allowed anywhere in Europe, with Germany as the required region.
  - { <<: *people, policy: { allowed: [eu], crossing: true, required: eu/de } }

faults:
  - { at: 60s, for: 15s, wipe: europe/paris }

expect:
  always: [pods-served, writes-survive, sealed-pods, uses-limited, pods-at-home]
  sometimes: [pod-write, pod-used]
  eventually:
    - { goal: pods-replicated, within: 45s }
