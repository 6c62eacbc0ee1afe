# yaml-language-server: $schema=./scenario.schema.json
# In this small cluster, the main nodes each act as gateway, pod host and index node, and one also runs
# models. There are two further compute nodes, one in France and one in Germany. Agents may run anywhere in
# Europe and read other users' pods, but some pods must stay in France or in Germany. Such a pod must be
# available to every compute node in its allowed region and to no other, whichever host is asked.

scenario: few-machines
about: >
  Nodes with several roles enforce pod policies for the node that will use the data.
seed: 1
duration: 4min
include: [regions.yaml, europe.yaml, models.yaml]

templates:
  host: { types: [gateway, pod-host, index], podStorage: 1GB, maxPod: 16MB, trust: verified }
  computer:
    types: [compute]
    gpuMemory: 12GB
    models: [lifeos/memory-retriever-v1]
    trust: verified
    slots: 2

clusters:
  europe:
    region: eu
    nodes:
      paris: { like: host, region: eu/fr }
      lyon:
        types: [gateway, pod-host, index, compute]
        region: eu/fr
        podStorage: 1GB
        maxPod: 16MB
        gpuMemory: 12GB
        models: [lifeos/memory-retriever-v1]
        trust: verified
      berlin: { like: host, region: eu/de }
      bonn: { like: host, region: eu/de }
      french: { like: computer, region: eu/fr }
      german: { like: computer, region: eu/de }

pods:
  - &some
    in: europe
    people: 4
    rate: 40/min
    size: 100kB
    home: eu/fr
    visits: 15%
    until: 3min
    consent: { withdrawn: 30%, standing: 30% }
    clockAhead: 2min
  - { <<: *some, home: eu/de, policy: { legalHold: true } }

agents:
  - in: europe
    people: 6
    rate: 20/min
    from: 30s
    until: 150s
    pods: 1
    regions: [eu]
    steps: [lifeos/memory-retriever-v1, lifeos/memory-retriever-v1, lifeos/memory-retriever-v1]
    minTrust: community
    time: 60s

orders:
  - { at: 90s, withdrawConsents: [p1, p2, p3, p5, p6] }

faults:
  - { at: 70s, for: 15s, crash: europe/paris }
  - { at: 110s, for: 15s, cut: { isolate: europe/berlin } }

expect:
  always: [pods-at-home, pods-in-reach, access-consented, receipts-true, agents-consented]
  sometimes: [consent-given, consent-withdrawn, pod-used, pod-used-by-agent, agent-done]
