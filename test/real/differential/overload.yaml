# Twelve slots and a mean service time of one second give a capacity of 720 requests a minute, until the crash.
scenario: overload
about: Three compute nodes serve streamed and plain requests with a short deadline, and one of them crashes.
duration: 85s
include: [regions.yaml]
models:
  test/timed: { memory: 1MB, reads: 500, writes: 25 }
clusters:
  france:
    region: eu/fr
    nodes:
      front: { types: [gateway, index], trust: verified }
      worker:
        {
          count: 3,
          types: [compute],
          gpuMemory: 8GB,
          trust: verified,
          slots: 4,
          queue: 10,
          models: [test/timed],
        }
demands:
  mixed:
    gaps: [0%, 50%, 100%, 150%, 200%]
    contextTokens: [50, 100, 150]
    generatedTokens: [5, 20, 35]
users:
  - in: france
    people: 50
    rate: 720/min
    from: 10s
    until: 70s
    deadline: 3s
    streamed: 40%
    demand: mixed
    asks: [{ model: test/timed }]
faults:
  - { at: 55s, crash: france/worker-2 }
