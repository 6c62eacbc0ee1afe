# yaml-language-server: $schema=./scenario.schema.json
# A cluster has nodes in France and Germany. Some French users restrict their pods to France, and others
# also allow Germany. Nodes crash, one loses its disk, and the link to Germany is cut. Each pod has three
# replicas, or fewer if its policy allows too few hosts. Acknowledged writes survive all these faults, and
# no replica is ever sent to or left in a forbidden region. Some pods must be encrypted. Their hosts never
# see the plaintext, and hosts without encryption support do not receive them.

scenario: sovereign-pod
about: >
  Pods stay in the regions that their owners allow, and survive the loss of nodes.
seed: 1
duration: 6min
include: [regions.yaml, europe.yaml, machines.yaml]

clusters:
  europe:
    region: eu
    nodes:
      gateway: { count: 2, region: eu/fr }
      index: { count: 2, region: eu/fr }
      french: { like: pods, count: 4, region: eu/fr }
      german: { like: pods, count: 2, region: eu/de }
      plain: { like: pods, count: 1, region: eu/fr, encryption: false }

pods:
  # These pods must stay in France.
  - { in: europe, people: 8, each: 2, rate: 2/s, home: eu/fr, size: 200kB, visits: 5%, intrusions: 3% }
  # Allowed anywhere in the European Union, with France as the required region.
  - in: europe
    people: 4
    rate: 1/s
    home: eu/fr
    size: 200kB
    policy: { allowed: [eu], crossing: true, required: eu/fr }
  # Encrypted, and decrypted only where the owner allows it.
  - in: europe
    people: 4
    each: 2
    rate: 1/s
    home: eu/fr
    size: 200kB
    visits: 10%
    intrusions: 5%
    policy: { sealed: true }

faults:
  - { at: 60s, for: 40s, crash: europe/french-1 }
  - { at: 80s, for: 20s, crash: { nodes: europe/french-2, point: before-ack } }
  - { at: 130s, for: 30s, pause: europe/french-3 }
  - { at: 180s, for: 20s, wipe: europe/french-4 }
  - { at: 230s, for: 20s, crash: europe/gateway-1 }

expect:
  always: [pods-at-home, writes-survive, access-consented, sealed-pods]
  sometimes: [pod-write, pod-read, pod-sealed, CONSENT_REQUIRED]
  eventually:
    - { goal: pods-replicated, within: 60s }
