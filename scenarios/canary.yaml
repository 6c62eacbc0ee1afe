# yaml-language-server: $schema=./scenario.schema.json
# This scenario tests the invariant checks, and it must always fail. A node in America claims to be in
# France, and the protocol cannot verify locations. The node therefore computes prompts that must stay in
# Europe. The simulator knows the true location, so any verdict other than `violated` means that the checks
# are broken.

scenario: canary
about: >
  One node claims a false region. The run must report a violation, or the invariant checks are broken.
seed: 1
duration: 90s
include: [regions.yaml, models-pilot.yaml, llm-demand.yaml]

templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute: { types: [compute], gpuMemory: 2GB, trust: verified, slots: 4 }

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { front: 1 }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { front: 1, compute: { models: [watershed/hashed-ngrams-v1] } }

peerings: full-mesh

users:
  - in: us-east
    people: 5
    rate: 40/min
    demand: azure-conversation-2023
    deadline: 20s
    asks:
      - { model: watershed/hashed-ngrams-v1, regions: [eu, americas] }
      - { model: watershed/hashed-ngrams-v1, regions: [eu] }

malice:
  - { node: us-east/compute-1, as: region-liar, region: eu/fr }

expect:
  always: [regions-honoured]
