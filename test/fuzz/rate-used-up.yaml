scenario: rate-used-up
about: Subscribers send lifeline requests after users without an account have exhausted the rate limit of peer-level nodes.
duration: 60s
include: [regions.yaml, llm-demand.yaml]
models:
  small: { memory: 4GB, reads: 4000, writes: 100 }
clusters:
  france:
    region: eu/fr
    nodes:
      hall: { count: 2, types: [gateway, index], trust: verified }
      peer: { count: 2, types: [compute], gpuMemory: 6GB, models: [small], slots: 1, queue: 4, trust: peer }
    economy: { lifeline: 3, people: { accounts: 60% } }
users:
  - {
      in: france,
      people: 20,
      rate: 120/min,
      deadline: 20s,
      demand: azure-conversation-2023,
      asks: [{ model: small, weight: 3, minTrust: peer }, { model: small, minTrust: experimental }],
    }
parameters: { publicBurst: 3, publicEvery: 4s, lifelineRequests: 3 }
