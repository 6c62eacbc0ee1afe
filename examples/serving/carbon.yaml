scenario: carbon
about: Users in Germany can be served in California, whose grid is cleaner for the first two minutes.
duration: 4min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
series:
  germany: { text: "time,value\n0,400\n120,200\n240,200" }
  california: { text: "time,value\n0,100\n120,300\n240,300" }
clusters:
  germany:
    region: eu/de
    carbon: germany
    nodes: &nodes { gateway: 1, index: 1, bridge: 1, h100: { power: { idle: 2kW, busy: 8kW } } }
  california: { region: americas/us-west, carbon: california, exports: all, nodes: *nodes }
peerings: full-mesh
users:
  - in: germany
    people: 20
    rate: 30/min
    streamed: 100%
    demand: azure-conversation-2023
    asks: [{ model: meta/llama-2-70b, regions: anywhere }]
