# While a pod host is down, owners keep repeating deletions that cannot be certified. These deletions once took all
# open requests of the gateway and the hosts, so another owner's policy change never got through.
scenario: deletions-crowd-out
seed: 1
duration: 60s
include: [../../scenarios/regions.yaml, ../../scenarios/machines.yaml]
parameters: { maxPodRequests: 2 }

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 1, index: 1, pods: 3 }

pods:
  - { in: france, people: 10, each: 1, rate: 2/s, size: 1kB, until: 15s }

faults:
  - { at: 15s, crash: france/pods-3 }

orders:
  - { at: 20s, deletePods: [p1, p2, p3, p4, p5, p6, p7, p8, p9] }
  - { at: 25s, setPolicy: { pods: p10, allowed: [eu], sealed: true } }
