# The base scenario of a fault schedule in regressions.json. With `maxPodRequests: 4` and one pod host down, consent
# requests and deletions once kept out the read with which an owner began to encrypt a pod, so its policy never changed.
scenario: consents-crowd-out
seed: 1
duration: 150s
include: [../../scenarios/regions.yaml, ../../scenarios/machines.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 2 }
    nodes: { gateway: 2, index: 1, pods: 3 }

pods:
  - { in: france, people: 10, each: 3, rate: 1/s, size: 10kB, deletes: 5%, until: 130s }
  # Each of these pods is encrypted with its own key.
  - in: france
    people: 6
    each: 2
    rate: 1/s
    size: 10kB
    deletes: 5%
    visits: 5%
    until: 130s
    policy: { sealed: true }
