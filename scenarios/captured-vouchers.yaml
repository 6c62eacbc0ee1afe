# yaml-language-server: $schema=./scenario.schema.json
# An attacker holds the keys of two nodes that may vouch, and vouches for as many of its own twelve nodes as
# it can. Each key can raise only five nodes, and only to the peer level. None receives personal data,
# because that needs three vouches from two organisations. Meanwhile an honest newcomer gains trust from one
# vouch, and loses it when the vouch is withdrawn. Two community nodes present audits. One audit is from an
# accepted auditor and makes its node verified until it expires. The other is ignored. One minute represents
# a week.

scenario: captured-vouchers
about: >
  Two stolen keys vouch for an attacker's twelve nodes, while an honest newcomer earns trust.
seed: 1
duration: 8min
include: [regions.yaml, models-pilot.yaml, llm-demand.yaml]

templates:
  front: { types: [gateway, index], trust: verified, runBy: town }
  index: { types: [index], trust: verified, runBy: town }
  helper:
    {
      types: [compute],
      gpuMemory: 2GB,
      models: [watershed/hashed-ngrams-v1],
      trust: verified,
      slots: 4,
      runBy: town,
    }
  steward: { types: [pod-host], podStorage: 1TB, trust: community, runBy: university }
  captured: { types: [pod-host], podStorage: 1TB, trust: community, runBy: library }
  examined:
    types: [compute]
    gpuMemory: 2GB
    models: [watershed/hashed-ngrams-v1]
    slots: 4
    trust: { claims: verified, attested: community }
    runBy: hospital
  newcomer:
    types: [compute]
    gpuMemory: 2GB
    models: [watershed/hashed-ngrams-v1]
    slots: 4
    trust: { claims: verified, attested: experimental }

clusters:
  france:
    region: eu/fr
    auditors: [court-of-audit]
    nodes:
      front: 1
      index: 1
      helper: 2
      steward: 1
      captured: 2
      honest: { like: newcomer }
      audited: { like: examined }
      bought: { like: examined }
      sybil: { like: newcomer, count: 12 }

vouches:
  - { by: france/steward-1, for: france/honest-1, as: peer, from: 10s, withdrawn: 5min }

audits:
  - { by: court-of-audit, of: france/audited-1, from: 2min, until: 6min }
  - { by: friends-and-sons, of: france/bought-1 }

malice:
  - { node: france/captured, as: captured-voucher, share: 50% }

users:
  - in: france
    people: 20
    rate: 120/min
    demand: azure-conversation-2023
    asks:
      - { model: watershed/hashed-ngrams-v1, weight: 3 }
      - { model: watershed/hashed-ngrams-v1, weight: 3, minTrust: peer }
      - { model: watershed/hashed-ngrams-v1, weight: 3, minTrust: community }
      - { model: watershed/hashed-ngrams-v1, weight: 1, minTrust: verified }

parameters: { risePeer: 1min, riseCommunity: 2min }

expect:
  okAtLeast: 99%
  always: [trust-earned, trust-honoured]
  sometimes: [noted-level]
