# One pod host has room for hardly any pod, so writes must go to the other three. The only faults are degraded disks.

scenario: small-host
seed: 1
duration: 5min
include: [../../scenarios/regions.yaml, ../../scenarios/machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes:
      gateway: 2
      index: 1
      pods: 3
      small: { types: [pod-host], podStorage: 30kB, trust: verified }

pods:
  - { in: france, people: 6, each: 2, rate: 1/s, size: 20kB, until: 290s }

swarm: { kinds: [fullDisk, stalledDisk], malice: 0, orders: 0 }
