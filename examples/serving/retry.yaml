scenario: retry
about: The only server slows to a tenth of its speed for 30 seconds, and clients retry.
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml]
demands:
  short: { gaps: [0%, 200%], contextTokens: [200, 1000], generatedTokens: [20, 100] }
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, h100: { slots: 8 } } }
users:
  - in: france
    people: 50
    rate: 2/s
    until: 2min # leaves time for the last retries
    deadline: 10s
    demand: short
    retry: never
    asks: [{ model: meta/llama-2-70b }]
faults:
  - { at: 30s, for: 30s, slowAccelerator: { nodes: france/h100, to: 10% } }
