# Replays a request trace on a small European network. All data in this folder is made up.
scenario: own-trace
duration: 3min
include: [models.yaml, machines.yaml]

regions:
  eu/paris: { label: Paris, latitude: 48.86, longitude: 2.35 }
  eu/berlin: { label: Berlin, latitude: 52.52, longitude: 13.40 }
  eu/lisbon: { label: Lisbon, latitude: 38.72, longitude: -9.14 }

topology: { file: network.graphml }

clusters:
  paris: # the only cluster with the model
    region: eu/paris
    exports: all
    nodes: { gateway: 1, index: 1, bridge: 1, helper: 3 }
  berlin:
    region: eu/berlin
    nodes: { gateway: 1, index: 1, bridge: 1 }
  lisbon:
    region: eu/lisbon
    nodes: { gateway: 1, index: 1, bridge: 1 }
peerings: full-mesh

traces:
  - file: requests.csv
    model: lifeos/memory-retriever-v1
    regions: anywhere

faults:
  # Berlin's traffic takes the detour through Amsterdam.
  - { at: 30s, for: 30s, cutLink: [Paris, Frankfurt] }

outages:
  # The log cuts Lisbon's only link for 20 seconds, and later stops one compute node.
  - file: outages.csv
