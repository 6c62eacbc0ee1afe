# A small cluster whose gateway crashes once. morris.py varies the request rate, the outage and the retries.
scenario: service
about: Which parameter matters most for the share of requests that are answered?
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 2 } }
users:
  - in: france
    people: 20
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1 }]
faults:
  - { at: 20s, for: 10s, crash: france/gateway-1 }
