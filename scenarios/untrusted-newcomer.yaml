# yaml-language-server: $schema=./scenario.schema.json
# Three unknown nodes appear in Germany under load. The first has no admission and is ignored. The second is
# admitted but falsely claims to be verified. The third is honest and new, and leaves after two minutes. The
# last two receive only requests that need no trust. Personal requests and those that need verified nodes go
# to trusted nodes. When all of those are down for a minute, such requests go to France instead of to the
# newcomers.

scenario: untrusted-newcomer
about: >
  New nodes join a cluster and receive only the work that their trust level allows.
seed: 1
duration: 5min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  germany:
    region: eu/de
    exports: all
    nodes:
      gateway: 1
      index: 2
      bridge: 2
      helper: 2
      thinker: 2
      stranger: { like: thinker, joins: 40s, admitted: false }
      pretender: { joins: 50s }
      newcomer: { like: helper, trust: experimental, joins: 60s, leaves: 3.5min }
  france:
    region: eu/fr
    exports: all
    nodes: { gateway: 1, index: 2, bridge: 2, helper: 2, thinker: 2 }

peerings: full-mesh

users:
  - in: [germany, france]
    people: 40
    rate: 50/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, weight: 3, regions: [eu] }
      - { model: lifeos/memory-retriever-v1, weight: 2, minTrust: community, regions: [eu] }
      - { model: lifeos/sense-maker-v1, weight: 1, minTrust: verified, regions: [eu] }

faults:
  # All trusted nodes fail, leaving only the newcomers.
  - { at: 2min, for: 1min, mustFire: true, crash: [germany/helper, germany/thinker] }

expect:
  always: [one-outcome, admission-honoured, trust-honoured, regions-honoured, manifests-authentic]
  never: [given-up-falsely, INTERNAL]
  sometimes: [served-cluster, served-federation, noted-joined, noted-left, noted-struck, given-up-rightly]
  eventually:
    - { goal: live-nodes-listed, within: 20s }
  levels:
    - { until: 100s, ok: 99.9% }
    # Ten seconds after the trusted nodes failed.
    - { from: 130s, until: 170s, ok: 98% }
    - { phase: after, ok: 99.5% }
