# yaml-language-server: $schema=./scenario.schema.json
#
# An earthquake takes the power away in East Asia. Korea is dark at once. In Japan only the front office hangs on
# batteries: whoever asks there is still heard, but the machines that compute are off. For two minutes nobody knows
# whether they will come back. What Europe and America can do for themselves they do as on any other day; what people in
# Japan ask for, and may have computed anywhere, is computed in Australia and America; what was to stay in Japan is
# refused, with the reason, and not sent abroad. When the lights go on again, everybody is back without being asked.

scenario: region-goes-dark
about: >
  East Asia loses its power for two minutes. Who is left notices within seconds, goes on, and takes the others back when
  they return.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3, thinker: 2 }
  us-west:
    label: US West
    region: americas/us-west
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3, thinker: 2, planner: 2 }
  japan:
    region: asia-pac/japan
    exports: all
    nodes: { gateway: 2, index: 2, bridge: 2, helper: 3, thinker: 2 }
  korea:
    region: asia-pac/korea
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 3 }
  australia:
    region: asia-pac/australia
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 4 }

peerings: full-mesh

users:
  - in: [france, us-west, australia]
    people: 20
    rate: 30/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 4 }
      - { model: lifeos/memory-retriever-v1, weight: 2, regions: anywhere }
      - { model: lifeos/foresight-v1, weight: 1, regions: anywhere }
  - in: [japan, korea]
    people: 20
    rate: 30/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 2, regions: anywhere }
      # What is personal stays in the country.
      - { model: lifeos/memory-retriever-v1, weight: 1, minTrust: community, regions: home }

faults:
  - { name: blackout, at: 2min, for: 2min, mustFire: true, crash: [korea, japan/helper, japan/thinker] }

# Nobody waits long at home while a neighbour has time: docs/studies/overflow-threshold.md says how the value was found.
parameters:
  leaveAfter: 500ms

expect:
  always: [one-outcome, regions-honoured, trust-honoured, refused-for-cause]
  never: [given-up-falsely, INTERNAL]
  sometimes: [noted-suspected, given-up-rightly, noted-session-down, noted-session-up, NO_ELIGIBLE_NODE]
  eventually:
    - { goal: nodes-ready, within: 10s }
    - { goal: live-nodes-listed, within: 30s }
    - { goal: directories-converge, within: 30s }
    - { goal: sessions-up, within: 30s }
  levels:
    # Who asked later than this may have waited for an answer when the lights went out.
    - { until: 1.5min, ok: 99.9% }
    # Ten seconds after the lights went out.
    - { from: 130s, until: 230s, where: eu, ok: 99% }
    - { from: 130s, until: 230s, where: americas, ok: 99% }
    - { from: 130s, until: 230s, where: asia-pac/australia, ok: 99% }
    - { from: 260s, ok: 99.5% }
