scenario: crossed-twice
about: A request crosses a border as a lifeline and, after its gateway restarts, through another bridge as an ordinary request.
duration: 110s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  harbour:
    region: eu/fr
    nodes:
      gateway: {}
      index: { costs: { message: 702us } }
      bridge: { count: 2 }
      helper: { count: 5 }
  valley:
    region: eu/de
    economy: { lifeline: 2 }
    nodes:
      gateway: { costs: { message: 702us } }
      index: { costs: { message: 702us } }
      bridge: { count: 2, costs: { message: 702us } }
computers:
  - nodes:
      - harbour/index-1
      - harbour/bridge-1
      - harbour/bridge-2
      - harbour/helper-1
      - harbour/helper-2
      - harbour/helper-3
      - harbour/helper-4
      - harbour/helper-5
    cores: 3
peerings:
  - between: [harbour, valley]
    exports: { harbour: all }
    price: { harbour: 0.01EUR }
    pays: { valley: { share: 81% } }
users:
  - until: 99s
    in: valley
    people: 11
    rate: 18000/h
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]
    deadline: 10s
faults:
  - at: 10s
    cut: { between: [harbour/bridge-1, [harbour/index-1, harbour/helper-3, harbour/helper-4]] }
  - { at: 90s, restart: valley/gateway-1 }
parameters: { billingDay: 40s, billingMonth: 40s, lifelineRequests: 2, debtDue: 10s, debtNotice: 20s }
