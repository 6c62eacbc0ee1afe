# Reaches the branches that random fault schedules of the shipped scenarios reach rarely or never.
scenario: rare-branches
duration: 60s
# Two thirds of the fuzz seeds still use boards.
boards: false
start: settled
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, pods: 4, helper: 2 }
    governance:
      from: 1s
      ballot: 5s
      proposals: [{ at: 5s, name: newcomer, admit: france/helper-1, for: [1, 2, 3] }]

users:
  - in: france
    people: 2
    demand: azure-conversation-2023
    rate: 1/s
    asks: [{ model: lifeos/sense-maker-v1, regions: anywhere }]

pods:
  - { in: france, people: 8, each: 4, rate: 3/s, size: 10kB, deletes: 15%, until: 45s }

# Only this node claims the users' model. With this share, it also claims just one byte of memory.
malice:
  - { node: france/helper-2, as: capability-liar, share: 10% }

# pods-1 hears of the departure only from other members.
faults:
  - { at: 10s, for: 35s, cut: { between: [france/pods-1, france/pods-4] } }

orders:
  - { at: 15s, leave: france/pods-4 }
  - { at: 50s, resetMajority: france/pods-2 }
