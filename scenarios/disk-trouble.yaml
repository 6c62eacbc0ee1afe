# yaml-language-server: $schema=./scenario.schema.json
# Disks fill up, stall, corrupt records and tear writes, and one is lost completely. A write is acknowledged
# only when two hosts have it, and is then copied to a third, so one disk at a time can fail without data
# loss. A host whose disk rejects a write reports the error instead of acknowledging it.

scenario: disk-trouble
about: >
  Full, stalled, corrupt and lost disks cause no loss of acknowledged writes.
seed: 1
duration: 6min
include: [regions.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 1, pods: 5 }

pods:
  - { in: france, people: 10, each: 2, rate: 3/s, size: 500kB, deletes: 1%, until: 5min }

faults:
  - { at: 40s, for: 20s, fullDisk: france/pods-1 }
  - { at: 70s, for: 10s, stalledDisk: { nodes: france/pods-2, by: 3s } }
  - { at: 100s, for: 30s, tornWrite: france/pods-3 }
  - { at: 110s, for: 15s, crash: { nodes: france/pods-3, point: before-sync } }
  - { at: 150s, bitRot: france/pods-4 }
  - { at: 155s, for: 10s, crash: france/pods-4 }
  - { at: 200s, for: 20s, wipe: france/pods-5 }

expect:
  always: [writes-survive, deletion-true]
  sometimes: [pod-write, pod-certified]
  eventually:
    - { goal: pods-replicated, within: 60s }
