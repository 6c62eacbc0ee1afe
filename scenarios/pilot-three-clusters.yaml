# yaml-language-server: $schema=./scenario.schema.json
# A pilot for a single computer: three clusters of three nodes, which run live as nine processes with real
# models. France and Japan offer one model. Only America has the other, so requests for it from elsewhere
# cross a bridge. The same file also runs in the simulator.

scenario: pilot-three-clusters
about: Three clusters of three nodes each, with models that every computer can run.
seed: 1
duration: 2min
include: [regions.yaml, models-pilot.yaml, llm-demand.yaml]

templates:
  gateway: { types: [gateway], trust: verified }
  coordinator: { types: [index, bridge], trust: verified }
  compute: { types: [compute], gpuMemory: 2GB, trust: verified, slots: 2 }

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, coordinator: 1, compute: { models: [watershed/hashed-ngrams-v1] } }
  us-east:
    label: US East
    region: americas/us-east
    exports: all
    nodes: { gateway: 1, coordinator: 1, compute: { models: [watershed/hashed-ngrams-b-v1] } }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { gateway: 1, coordinator: 1, compute: { models: [watershed/hashed-ngrams-v1] } }

peerings: full-mesh

users:
  - in: [france, us-east, japan]
    people: 5
    rate: 40/min
    demand: azure-conversation-2023
    deadline: 20s
    asks:
      - { model: watershed/hashed-ngrams-v1, weight: 2, minTrust: community, regions: anywhere }
      - { model: watershed/hashed-ngrams-b-v1, weight: 1, minTrust: community, regions: anywhere }

expect:
  okAtLeast: 99%
