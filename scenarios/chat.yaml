# yaml-language-server: $schema=./scenario.schema.json
#
# Chat with a real language model across two clusters. France has the gateway but no compute node, so every answer
# is computed in Germany and returns over the bridges.
#
#   watershed live scenarios/chat.yaml
#
# asks before it downloads the model from the Hugging Face hub. The simulator runs the same file without the model.
#
# Assumed: the token rates and the demand, which only the simulator uses.

scenario: chat
about: A gateway in France answers with a small language model that runs in Germany.
seed: 1
duration: 2min
include: [regions.yaml]

models:
  smollm2/135m-instruct:
    about: a small instruction-tuned language model
    source: hf:HuggingFaceTB/SmolLM2-135M-Instruct
    memory: 1GB
    reads: 200
    writes: 20

clusters:
  france:
    region: eu/fr
    nodes:
      # Without defaultRegions, a request that names no regions could not leave France.
      front: { types: [gateway, index, bridge], trust: verified, defaultRegions: [eu] }
  germany:
    region: eu/de
    exports: all
    nodes:
      front: { types: [index, bridge], trust: verified }
      compute:
        { types: [compute], gpuMemory: 8GB, trust: verified, slots: 8, models: [smollm2/135m-instruct] }

peerings: full-mesh

# France learns of Germany's model about a second after the start, instead of five.
parameters: { offers: 1s }

demands:
  short-chat:
    about: Short questions and answers.
    gaps: [0%, 70%, 260%]
    contextTokens: [30, 60, 300]
    generatedTokens: [10, 60, 200]

users:
  - in: [france]
    people: 3
    rate: 6/min
    demand: short-chat
    deadline: 30s
    asks:
      - { model: smollm2/135m-instruct, minTrust: community, regions: [eu] }

expect:
  okAtLeast: 99%
