# Releasing a version region by region needs both a council and a published model. No shipped scenario has both.

scenario: released-by-council
about: A council approves a version of a model, which one region tries first.
duration: 2min
include: [regions.yaml, llm-demand.yaml]

models:
  moving: { memory: 2GB, reads: 4000, writes: 400, size: 3MB, chunk: 1MB, licence: MIT, versions: [{}, {}] }

templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute: { types: [compute], gpuMemory: 12GB, trust: verified, models: [moving] }

clusters:
  france:
    region: eu/fr
    exports: all
    operators: { count: 3 }
    nodes: { front: 1, compute: 1, mirror: { like: compute, publishes: [moving] } }
  brazil: { region: americas/brazil, exports: all, operators: { count: 3 }, nodes: { front: 1, compute: 2 } }
  japan: { region: asia-pac/japan, exports: all, operators: { count: 3 }, nodes: { front: 1, compute: 2 } }
peerings: full-mesh

governance:
  ballot: 8s
  council:
    proposals: [{ at: 24s, name: second, release: { moving@2: eu } }]

rollouts: [{ at: 20s, model: moving, version: 2 }]

users:
  - {
      in: [france, japan],
      people: 2,
      rate: 30/min,
      demand: azure-conversation-2023,
      deadline: 10s,
      asks: [{ model: moving, regions: anywhere }],
    }

parameters: { canaryWait: 15s, trial: 10s, trialJobs: 3 }

expect:
  sometimes: [decision-passed]
