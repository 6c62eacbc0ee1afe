# yaml-language-server: $schema=./scenario.schema.json
# Users delete their pods, which must then disappear from every disk that ever held them. At that time, some
# hosts are down or unreachable. One restarts with deleted pods still on its disk, and another is restored
# from an old backup. A deletion certificate is issued only after every host has confirmed. Until then, the
# owner is told which hosts are missing. No deleted pod may reappear. For encrypted pods, the key is
# destroyed first, so any remaining data is unreadable.

scenario: right-to-delete
about: >
  A deletion is certified only after every host has confirmed it, including hosts that were down.
seed: 1
duration: 6min
include: [regions.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 2, pods: 5 }

pods:
  - { in: france, people: 10, each: 3, rate: 4/s, size: 100kB, deletes: 2%, until: 4min }
  # Each of these pods is encrypted with its own key.
  - in: france
    people: 6
    each: 2
    rate: 2/s
    size: 100kB
    deletes: 2%
    visits: 5%
    until: 4min
    policy: { sealed: true }

faults:
  - { at: 40s, for: 60s, crash: france/pods-1 }
  - { at: 70s, for: 30s, hold: { isolate: france/pods-2 } }
  - { at: 120s, for: 40s, cut: { isolate: france/pods-3 } }
  - { at: 150s, for: 30s, pause: france/pods-4 }
  # Restores a backup that still contains many of the deleted pods.
  - { at: 100s, for: 110s, restore: france/pods-2 }
  - { every: 25s, at: 60s, until: 4min, for: 8s, crash: { nodes: france/pods-5, point: before-ack } }

expect:
  always: [deletion-true, pods-at-home, writes-survive, sealed-pods]
  sometimes: [pod-delete, pod-certified, pod-sealed, pod-key-destroyed, NO_ELIGIBLE_NODE]
  eventually:
    - { goal: pods-replicated, within: 60s }
