# yaml-language-server: $schema=./scenario.schema.json
# Users pay for the size of their pods at the end of each day, once per pod regardless of the number of
# replicas. One host is down when a day ends, and another meters its pods instead. A day lasts 30 seconds
# here, and a month lasts one minute.

scenario: pods-paid
about: >
  Pod storage is billed once per pod, regardless of the number of replicas.
seed: 1
duration: 3min
include: [regions.yaml]

templates:
  host: { types: [gateway, pod-host, index], podStorage: 40GB, maxPod: 1GB, trust: verified }

clusters:
  france: { region: eu/fr, nodes: { host: 3 } }

pods:
  - in: france
    people: 4
    each: 2
    rate: 20/min # total for all four users
    home: eu/fr
    size: 300MB
    deletes: 5%
    until: 70s

economy: { fixed: 1EUR, storage: 0.50EUR, people: { late: 0% } }
parameters: { billingDay: 30s, billingMonth: 1min }

faults:
  - { at: 40s, for: 20s, crash: france/host-2 }

expect:
  always: [storage-counted, bills-true, books-balanced]
  sometimes: [pod-write]
  never: [money-billed-twice, money-refused]
