# Many subscribers who send few requests, so that billing dominates. A billing month lasts five minutes.

scenario: subscribers
about: Many subscribers for twelve short months.
seed: 1
duration: 60min
start: settled
include: [regions.yaml, llm-demand.yaml]
models: { city/adviser: { memory: 8GB, reads: 100000, writes: 750 } }
economy: {}
clusters:
  city:
    region: eu/fr
    nodes:
      door: { types: [gateway, index], trust: verified }
      machine: { types: [compute], gpuMemory: 12GB, models: [city/adviser], trust: verified }
users:
  - { in: city, people: 2000, rate: 6000/d, demand: azure-conversation-2023, asks: [{ model: city/adviser }] }
