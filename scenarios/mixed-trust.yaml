# yaml-language-server: $schema=./scenario.schema.json
#
# A small cluster has pod hosts of every kind: one in each country that is verified, some that the community trusts, and those of peers, which
# may keep what is sealed and never the key to it. Whatever order the hosts have for a pod, what is written lies where it can be read
# again when a disk is lost, and who is allowed to read a pod once finds a host that gives it out.

scenario: mixed-trust
about: Pod hosts that are trusted more and less keep pods together, sealed and open.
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
  # Sealed, in France, where two of four hosts may have the key.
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
  # Open, anywhere in Europe, with the copies that count in Germany.
  - { <<: *people, policy: { allowed: [eu], crossing: true, required: eu/de } }

faults:
  - { at: 60s, for: 15s, wipe: europe/paris }

expect:
  always: [pods-served, writes-survive, sealed-pods, uses-limited, pods-at-home]
  sometimes: [pod-write, pod-used]
  eventually:
    - { goal: pods-replicated, within: 45s }
