# yaml-language-server: $schema=./library.schema.json
# Node templates: one for each node type, and accelerators in three sizes. Assumed: the sizes are those of
# commercial accelerators, and the numbers of concurrent requests ("slots") are modest.
templates:
  gateway: { types: [gateway], trust: verified }
  index: { types: [index], trust: verified }
  bridge: { types: [bridge], trust: verified }
  pods: { types: [pod-host], podStorage: 2TB, maxPod: 10GB, trust: verified }

  # A gateway that also runs a small model.
  front:
    types: [gateway, compute]
    gpuMemory: 12GB
    models: [lifeos/memory-retriever-v1]
    trust: verified
    slots: 2
  # A small accelerator with community trust.
  helper:
    types: [compute]
    gpuMemory: 12GB
    models: [lifeos/memory-retriever-v1]
    trust: community
    slots: 2
  # Claims to be verified, but is attested at a lower level.
  pretender:
    types: [compute]
    gpuMemory: 12GB
    models: [lifeos/memory-retriever-v1]
    trust: { claims: verified, attested: experimental }
    slots: 2
  # Just large enough for both lifeos models.
  thinker:
    types: [compute]
    gpuMemory: 24GB
    models: [lifeos/memory-retriever-v1, lifeos/sense-maker-v1]
    trust: verified
    slots: 3
  planner:
    types: [compute]
    gpuMemory: 48GB
    models: [lifeos/foresight-v1]
    trust: community
    slots: 4
