import type { Peer } from '../kernel/peers.ts';
import { hasMemberType, liveMembersOf } from '../membership/members.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { AGENTS, AGENTS_FOUND, REFUSED, type Refused, type AGENT_STOP, type STEP } from '../schema/kinds.ts';
import type { Step } from './node.ts';
import { reply } from '../base/send.ts';
import { NO_ELIGIBLE_NODE } from '../schema/outcomes.ts';
import { MAX_QUERIED_HOSTS } from '../schema/agent-plan.ts';
import { because } from '../wording/reason.ts';

/** Relays messages between owners and agent hosts (R4-6). The relay is stateless, so owners can switch gateways. */

export function relayFromOwner(
  step: Step,
  envelope: Envelope<typeof AGENTS | typeof AGENT_STOP | typeof STEP>,
): void {
  if (envelope.kind === AGENTS) askAll(step, envelope);
  else askHost(step, envelope);
}

function askHost(step: Step, envelope: Envelope<typeof AGENT_STOP | typeof STEP>): void {
  const { host } = envelope.body;
  if (hasMemberType(step.node, host, 'compute')) {
    forward(step, envelope, host);
    return;
  }
  const detail = because('unknown-agent-host');
  const body: Refused = { code: NO_ELIGIBLE_NODE, retryAfterUs: 0, detail, rejected: [] };
  reply(step, envelope, REFUSED, body);
}

/** Each compute node replies separately. The gateway's own reply lists the nodes that it queried. */
function askAll(step: Step, envelope: Envelope): void {
  const asked = liveMembersOf(step.node, 'compute').slice(0, MAX_QUERIED_HOSTS);
  for (const host of asked) forward(step, envelope, host);
  reply(step, envelope, AGENTS_FOUND, { by: step.node.self, asked, agents: [] });
}

/** Forwards a host's message to the agent's owner. Returns false if the sender or the owner is invalid. */
export function relayToOwner(step: Step, envelope: Envelope): boolean {
  if (!hasMemberType(step.node, envelope.from, 'compute')) return false;
  // A gateway that also computes would relay such a message to itself forever.
  if (envelope.origin === step.node.self) return false;
  forward(step, envelope, envelope.origin);
  return true;
}

function forward({ node, out }: Step, envelope: Envelope, to: Peer): void {
  const { kind, origin, originBoot, n, attempt, body } = envelope;
  out.send(kind, node.self, to, origin, originBoot, n, attempt, body);
}
