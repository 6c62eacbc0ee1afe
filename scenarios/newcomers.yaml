# yaml-language-server: $schema=./scenario.schema.json
# Nodes join and leave a cluster under load. Most have a certificate that both operators signed in advance.
# One applies without a certificate and waits until both sign its ticket. Another is behind a firewall and
# is rejected because the dial-back fails. Admissions last three minutes and are renewed repeatedly, except
# for one node, which loses its membership. Two nodes leave. One restarts just after joining and is still a
# member afterwards. Users must not notice any of this.

scenario: newcomers
about: >
  Nodes join and leave a cluster under load, and admissions are renewed or expire.
seed: 1
duration: 10min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]

clusters:
  france:
    region: eu/fr
    operators: { count: 2, threshold: 2, term: 3min, renewBefore: 45s }
    nodes:
      gateway: 2
      index: 2
      helper: 3
      early: { like: helper, count: 2, joins: 1min, leaves: 6min }
      # The operators take 30 seconds to sign the ticket.
      patient: { like: helper, joins: 1.5min, approvedAfter: 30s }
      walled: { like: helper, joins: 2min, unreachable: true }
      forgotten: { like: helper, joins: 2.5min, renewed: false }
      # An index node that joins after the others.
      guide: { like: index, joins: 3min }

users:
  - in: france
    people: 60
    rate: 90/min
    demand: azure-conversation-2023
    asks:
      - { model: lifeos/memory-retriever-v1, minTrust: community }

faults:
  - { at: 65s, for: 5s, mustFire: true, crash: france/early-1 }
  # This node is down when its renewal is due, and returns after its admission has expired.
  - { at: 265s, for: 65s, mustFire: true, crash: france/helper-3 }

expect:
  always: [one-outcome, admission-honoured, trust-honoured, manifests-authentic, no-false-death]
  never: [given-up-falsely, INTERNAL]
  sometimes: [noted-joined, noted-left, noted-expired, noted-ready, served-cluster, given-up-rightly]
  eventually:
    - { goal: membership-agrees, within: 60s }
    - { goal: live-nodes-listed, within: 60s }
    - { goal: directories-converge, within: 60s }
  levels:
    - { phase: before, ok: 99.9% }
    - { phase: during, ok: 98% }
    - { phase: after, ok: 99.9% }
