scenario: two-nodes
about: A federation for the clients of earlier releases.
duration: 1min
include: [regions.yaml, europe.yaml, models-pilot.yaml]
models: { test/chat: { memory: 10MB, reads: 4000, writes: 500 } }
templates:
  all:
    types: [gateway, index, bridge, compute, pod-host]
    gpuMemory: 2GB
    models: [watershed/hashed-ngrams-v1, test/chat]
    podStorage: 8MB
    maxPod: 2MB
    trust: verified
clusters:
  europe:
    region: eu
    operators: { count: 1 }
    nodes:
      paris: { like: all, region: eu/fr }
      berlin: { like: all, region: eu/de }
