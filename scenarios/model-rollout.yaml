# yaml-language-server: $schema=./scenario.schema.json
# A new model version is released. In each cluster, a canary node tries it on real requests. After it
# passes, the other nodes download it in chunks from any holder, without affecting users. The publisher
# uploads it only to France, and it crosses the bridges to Germany once. Meanwhile, a node without the model
# crashes halfway through a pull and then resumes it. France and Germany are partitioned for a minute but
# converge on the same version. Finally, the old version is withdrawn and all nodes stop running it.

scenario: model-rollout
about: >
  A new model version passes a canary and reaches all nodes, and a download resumes after a crash.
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
    size: 1GB
    keptIn: [eu/fr]
    versions: [{}, { size: 1100MB, slow: 90% }]

templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute:
    { types: [compute], gpuMemory: 12GB, trust: verified, slots: 4, models: [lifeos/memory-retriever-v1] }

clusters:
  france:
    region: eu/fr
    exports: all
    nodes:
      front: 2
      compute: 3
      mirror: { like: compute, publishes: [lifeos/memory-retriever-v1] }
      newcomer:
        {
          types: [compute],
          gpuMemory: 12GB,
          trust: verified,
          slots: 4,
          follows: [lifeos/memory-retriever-v1],
        }
  germany:
    region: eu/de
    exports: all
    nodes: { front: 2, compute: 3 }

peerings: full-mesh

rollouts:
  - { at: 60s, model: lifeos/memory-retriever-v1, version: 2 }
  - { at: 230s, model: lifeos/memory-retriever-v1, version: 1, withdraw: 10s }

users:
  - in: eu
    people: 10
    rate: 60/min
    demand: azure-conversation-2023
    deadline: 30s
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]

faults:
  - { crash: france/newcomer-1, at: 14s, for: 5s }
  - { cut: { between: [france, germany] }, at: 75s, for: 60s }

expect:
  okAtLeast: 97%
  always: [models-whole, copies-allowed, memory-reserved, last-copy-kept, revoked-not-served]
  eventually:
    - { goal: versions-converge, within: 150s }
