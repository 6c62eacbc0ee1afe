# yaml-language-server: $schema=./scenario.schema.json
#
# The machines of a small federation differ. The publisher's machine keeps a model and does not run it, one has too
# small an accelerator for it, and two are trusted too little to hand out copies. In Germany the bridge computes as well.
# A new version is released: in each cluster one machine tries it, and the others that have room for it follow.

scenario: unlike-machines
about: A new version of a model reaches machines that differ in memory, trust and roles.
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
  always: [versions-tried, versions-followed, copies-handed]
  eventually:
    - { goal: versions-converge, within: 150s }
