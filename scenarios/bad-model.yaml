# yaml-language-server: $schema=./scenario.schema.json
# A model release goes wrong in two ways. Version 2 fails every third request. The canary node detects this,
# rolls back and signs a negative verdict, so no other node runs that version. Version 3 is healthy and
# reaches all nodes, although one holder serves corrupt chunks. Nodes discard those chunks and stop using
# that holder.

scenario: bad-model
about: >
  A canary rolls back a bad model version, and nodes detect a holder that serves corrupt chunks.
seed: 1
duration: 5min
include: [regions.yaml, llm-demand.yaml]

models:
  lifeos/memory-retriever-v1:
    about: Memory search and activation; 3B parameters
    licence: MIT
    memory: 8GB
    reads: 16000
    writes: 120
    size: 400MB
    versions: [{}, { fails: 33% }, { slow: 90% }]

templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute:
    { types: [compute], gpuMemory: 20GB, trust: verified, slots: 4, models: [lifeos/memory-retriever-v1] }

clusters:
  france:
    region: eu/fr
    nodes:
      front: 2
      compute: 4
      mirror: { like: compute, count: 2, publishes: [lifeos/memory-retriever-v1] }

rollouts:
  - { at: 30s, model: lifeos/memory-retriever-v1, version: 2 }
  - { at: 2min, model: lifeos/memory-retriever-v1, version: 3 }

users:
  - in: france
    people: 10
    rate: 90/min
    demand: azure-conversation-2023
    deadline: 30s
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]

malice:
  - { node: france/mirror-2, as: lying-holder, share: 100% }

expect:
  okAtLeast: 97%
  sometimes: [noted-lied]
  always: [models-whole, memory-reserved]
  eventually:
    - { goal: versions-converge, within: 4min }
