# yaml-language-server: $schema=./scenario.schema.json
#
# Users in France and Germany hold conversations with Llama 2 70B. The run reports every serving metric.
# The power, memory and carbon figures are illustrative. Replace them with your own.

scenario: serving
about: Streamed conversations on two H100 servers with prefix caches, a latency objective, power and carbon intensity.
seed: 1
duration: 4min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]

objective: { firstToken: 300ms, perToken: 50ms }

clusters:
  france:
    region: eu/fr
    carbon: 50
    nodes:
      gateway: 1
      index: 1
      h100: { power: { idle: 2kW, busy: 8kW }, kvCapacity: 1000000, prefixCache: 400000 }
  germany:
    region: eu/de
    carbon: 350
    nodes:
      gateway: 1
      index: 1
      h100: { power: { idle: 2kW, busy: 8kW }, kvCapacity: 1000000, prefixCache: 400000 }

users:
  - in: eu
    people: 20
    rate: 30/min
    turns: 4
    streamed: 100%
    demand: azure-conversation-2023
    asks: [{ model: meta/llama-2-70b }]

expect:
  okAtLeast: 90%
  never: [INTERNAL]
