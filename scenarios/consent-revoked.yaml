# yaml-language-server: $schema=./scenario.schema.json
# Users in France run agents that each read two pods of other users, so the pod owners must consent first.
# Owners ask for clarification, demand changes, defer or refuse. Some have given standing consent or named a
# delegate. An authorised agent fetches the data again at each step. An owner then withdraws consent while
# the agent is running and the cluster is partitioned. Once the withdrawal is confirmed, neither side of the
# partition releases that pod's data. The owner's receipts list exactly the earlier uses.

scenario: consent-revoked
about: >
  An agent reads two pods, and consent for one is withdrawn during a network partition.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { gateway: 2, index: 2, helper: 3, pods: 5 }

pods:
  - in: france
    people: 6
    rate: 1/s
    size: 100kB
    reads: 20%
    visits: 35%
    intrusions: 5%
    until: 4min
    consent:
      clarified: 12%
      rejected: 8%
      modified: 12%
      deferred: 12%
      standing: 10%
      delegated: 10%
      emergency: 8%
      withdrawn: 60%
      within: 30s

agents:
  - in: france
    people: 6
    rate: 8/min
    from: 30s
    until: 3min
    pods: 2
    steps:
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
    generatedTokens: 600
    minTrust: community
    time: 90s

faults:
  - { at: 70s, for: 25s, cut: { isolate: france/pods-1 } }
  - { at: 100s, for: 20s, hold: { isolate: [france/pods-2, france/pods-3] } }
  - { at: 140s, for: 10s, crash: { nodes: france/pods-4, point: before-ack } }
  - { at: 160s, for: 10s, crash: france/helper-1 }
  - { at: 180s, for: 15s, cut: { isolate: [france/pods-5, france/gateway-1] } }

expect:
  always: [access-consented, receipts-true, agents-consented, pods-at-home]
  sometimes:
    - consent-given
    - consent-clarified
    - consent-modified
    - consent-deferred
    - consent-rejected
    - consent-standing
    - consent-delegated
    - consent-emergency
    - consent-withdrawn
    - pod-used
    - pod-used-by-agent
    - agent-revoked
    - CONSENT_REQUIRED
