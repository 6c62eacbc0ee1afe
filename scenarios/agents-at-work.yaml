# yaml-language-server: $schema=./scenario.schema.json
# Users in France run agents of four steps, in which each step reads the output of the previous one. An
# agent may start only with its owner's consent, and one in eight is submitted without it. Some owners stop
# a running agent or revoke their consent. Compute nodes crash in the middle of a step, and each agent then
# resumes from its last checkpoint. No step's result is delivered twice, no step starts after its agent has
# ended, and each step is billed once.

scenario: agents-at-work
about: >
  Agents are authorised, stopped and revoked, and they survive crashes of their hosts.
seed: 1
duration: 6min
include: [regions.yaml, models.yaml, machines.yaml]

clusters:
  france:
    region: eu/fr
    nodes: { front: 1, gateway: 1, index: 1, helper: 3 }

agents:
  - in: france
    people: 20
    rate: 20/min
    steps:
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
      - lifeos/memory-retriever-v1
    minTrust: community
    time: 90s
    until: 3min
    stopped: 30%
    revoked: 25%
    unasked: 12%

economy: {}

faults:
  - { at: 60s, for: 10s, crash: france/helper-1 }
  - { at: 75s, for: 10s, crash: { nodes: france/helper-2, point: before-ack } }
  - { at: 90s, for: 10s, crash: { nodes: france/helper-3, point: before-sync } }
  - { at: 120s, for: 8s, pause: france/helper-1 }
  - { at: 140s, for: 10s, crash: france/gateway-1 }

expect:
  always: [agents-consented, agents-stopped, agent-steps-once, steps-counted]
  sometimes: [agent-done, agent-stopped, agent-revoked, CONSENT_REQUIRED]
