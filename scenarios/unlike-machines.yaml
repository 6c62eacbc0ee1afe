# yaml-language-server: $schema=./scenario.schema.json
# The nodes of a small federation differ. The publisher's node stores a model but does not run it, one node
# has too little accelerator memory, and two are not trusted to seed models. Germany's bridge is also a
# compute node. When a new version is released, one canary per cluster tries it, and the other nodes with
# enough memory follow.

scenario: unlike-machines
about: >
  A new model version reaches nodes that differ in memory, trust and roles.
seed: 1
duration: 3min
include: [regions.yaml, llm-demand.yaml]

models:
  town/librarian-v1: { memory: 8GB, reads: 16000, writes: 400, size: 40MB, versions: [{}, { size: 60MB }] }

templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute: { types: [compute], gpuMemory: 12GB, trust: verified, slots: 2, models: [town/librarian-v1] }

clusters:
  france:
    region: eu/fr
    exports: all
    nodes:
      front: 1
      mirror: { like: compute, models: [], publishes: [town/librarian-v1] }
      tiny: { like: compute, gpuMemory: 8GB }
      neighbour: { like: compute, count: 2, trust: experimental }
      compute: 1
  germany:
    region: eu/de
    exports: all
    nodes:
      all: { like: compute, types: [gateway, index, bridge, compute] }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { front: 1, compute: 1 }

peerings: full-mesh

rollouts:
  - { at: 20s, model: town/librarian-v1, version: 2 }

parameters: { trial: 20s }

users:
  - in: [france, germany]
    people: 5
    rate: 30/min
    demand: azure-conversation-2023
    deadline: 20s
    asks: [{ model: town/librarian-v1 }]

expect:
  okAtLeast: 99%
  always: [versions-tried, versions-followed, model-chunk-serving]
  eventually:
    - { goal: versions-converge, within: 150s }
