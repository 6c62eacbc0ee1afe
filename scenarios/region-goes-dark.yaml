# yaml-language-server: $schema=./scenario.schema.json
# An earthquake cuts the power in East Asia for two minutes. Korea goes down completely. In Japan, the
# front-end nodes keep running on batteries, but the compute nodes stop. Europe and America are unaffected.
# Japanese requests that may run anywhere are computed in Australia and America, and those that must stay in
# Japan are refused with the reason. When the power returns, all nodes rejoin automatically.

scenario: region-goes-dark
about: >
  East Asia loses power for two minutes. The other clusters detect this within seconds, keep serving, and
  reconnect when it returns.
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
      # Personal data stays in the country.
      - { model: lifeos/memory-retriever-v1, weight: 1, minTrust: community, regions: home }

faults:
  - { name: blackout, at: 2min, for: 2min, mustFire: true, crash: [korea, japan/helper, japan/thinker] }

# Overflow to a neighbour instead of queueing for long. docs/studies/overflow-threshold.md derives the
# value.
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
    # Later requests may still have been in flight when the power failed.
    - { until: 1.5min, ok: 99.9% }
    # Ten seconds after the power failure.
    - { from: 130s, until: 230s, where: eu, ok: 99% }
    - { from: 130s, until: 230s, where: americas, ok: 99% }
    - { from: 130s, until: 230s, where: asia-pac/australia, ok: 99% }
    - { from: 260s, ok: 99.5% }
