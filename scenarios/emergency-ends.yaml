# yaml-language-server: $schema=./scenario.schema.json
# Users in Germany depend on a model that only France runs. The French operators suspect a problem and stop
# exporting it by an emergency vote, which takes effect as soon as two thirds have voted yes. Requests from
# Germany are then refused, while those from France are still served. The operators do not confirm the
# measure, so it expires after two minutes and Germany is served again.

scenario: emergency-ends
about: >
  An emergency measure takes effect immediately and expires automatically.
seed: 1
duration: 7min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 2, helper: 3 }
    governance:
      ballot: 30s
      tracks: { emergency: { lasts: 2min } }
      proposals:
        - at: 90s
          name: keep-it-here
          track: emergency
          exports: { lifeos/memory-retriever-v1: false }
  germany: { region: eu/de, nodes: { gateway: 1, index: 1, bridge: 2 } }
peerings: full-mesh

users:
  - in: [france, germany]
    people: 10
    rate: 60/min
    demand: azure-conversation-2023
    asks: [{ model: lifeos/memory-retriever-v1, regions: [eu] }]

expect:
  always: [one-decision, exports-honoured]
  sometimes: [decision-passed, served-federation, noted-setting, NO_CAPABLE_NODE]
  levels:
    - { until: 80s, where: eu/de, ok: 95% }
    - { where: eu/fr, ok: 95% }
    - { from: 5min, where: eu/de, ok: 95% }
