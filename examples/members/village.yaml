# A cluster for trying the member page. See docs/guides/members.md.
#
#   watershed live examples/members/village.yaml --member-page

scenario: village
about: A gateway, a small language model and two pod hosts.
duration: 1min
include: [regions.yaml]

models:
  smollm2/135m-instruct:
    { source: 'hf:HuggingFaceTB/SmolLM2-135M-Instruct', memory: 1GB, reads: 200, writes: 20 }

clusters:
  village:
    region: eu/fr
    nodes:
      library: { types: [gateway, index, pod-host], podStorage: 2GB, trust: verified }
      school:
        types: [compute, pod-host]
        podStorage: 2GB
        gpuMemory: 8GB
        models: [smollm2/135m-instruct]
        trust: verified
