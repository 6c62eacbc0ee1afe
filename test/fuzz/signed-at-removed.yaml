scenario: signed-at-removed
about: Operators sign a new peering at a bridge that has not heard of its removal, and must sign it again elsewhere.
seed: 1
duration: 120s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france:
    region: eu/fr
    exports: all
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 2, helper: 3 }
    governance:
      tellers: [france/gateway-1, france/index-1, france/helper-1]
      ballot: 5s
      looks: 1s
      proposals:
        - { at: 7s, name: out, nodes: { france/bridge-2: false }, for: [1, 2, 3] }
  germany: { region: eu/de, nodes: { gateway: 1, index: 1, bridge: 2 } }
peerings: full-mesh
faults:
  - {
      at: 5s,
      for: 20s,
      cut:
        {
          between:
            [
              france/bridge-2,
              [
                france/gateway-1,
                france/index-1,
                france/bridge-1,
                france/helper-1,
                france/helper-2,
                france/helper-3,
              ],
            ],
        },
    }
orders:
  - { at: 28s, unpeer: [france, germany] }
  - { at: 34s, peer: { between: [france, germany], exports: { france: all } } }
users:
  - in: germany
    people: 10
    until: 100s
    rate: 30/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]
expect:
  levels:
    - { from: 60s, where: eu/de, ok: 95% }
