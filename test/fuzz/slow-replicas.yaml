scenario: slow-replicas
about: Photos take longer to reach their second host than a gateway waits for a silent one.
seed: 1
duration: 2min
include: [regions.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 1, index: 1, pods: 3 }

pods:
  - { in: france, people: 2, each: 1, rate: 12/min, size: 2MB, until: 80s }

faults:
  - at: 10s
    for: 70s
    bandwidth: { from: france/pods-1, to: france, limit: 4Mb/s, queue: 20MB, only: [REPLICATE/pod-chunk] }
  - at: 10s
    for: 70s
    bandwidth: { from: france/pods-2, to: france, limit: 4Mb/s, queue: 20MB, only: [REPLICATE/pod-chunk] }
  - at: 10s
    for: 70s
    bandwidth: { from: france/pods-3, to: france, limit: 4Mb/s, queue: 20MB, only: [REPLICATE/pod-chunk] }
