# A pod host is lost and removed by vote. Owners delete pods before and after the removal.
scenario: host-removed
seed: 1
duration: 90s
# Two thirds of the fuzz seeds still use boards.
boards: false
include: [../../scenarios/regions.yaml, ../../scenarios/machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { gateway: 2, index: 1, pods: 4 }
    governance:
      ballot: 5s
      proposals:
        - { at: 25s, by: 1, name: remove-the-host, nodes: { france/pods-4: false }, for: [1, 2, 3] }

pods:
  - { in: france, people: 4, each: 3, rate: 2/s, size: 10kB, deletes: 5%, visits: 10%, until: 70s }

faults:
  - { at: 20s, crash: france/pods-4 }
