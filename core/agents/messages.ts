/** The messages between an agent's owner and its host, which pass through a gateway. */
import { CHECK_US, type Handler, type Message, type RoleHandler } from '../base/message.ts';
import { Envelope } from '../kernel/envelope.ts';
import { record } from '../kernel/shape.ts';
import { onAskAgent, type Gateway } from '../requests/gateway.ts';
import { agentsBody, planShape, stepBody, stepResultShape, stopBody } from '../schema/agent-plan.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, REQUESTS } from '../schema/message-classes.ts';
import { onAgent, onList, onStep, onStop } from './agent-host.ts';
import { relayFromOwner, relayToOwner } from './agent-relay.ts';
import type { Step } from './node.ts';

export const AGENT_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.AGENT,
    operation: 'agent',
    direction: 'user → gateway → compute',
    section: 'R4-6',
    body: planShape,
    class: REQUESTS,
    costUs: CHECK_US + 200,
    sentBy: 'users',
    isPersonal: true,
    on: fromOwner(onAgent, onAskAgent),
  },
  {
    kind: kinds.AGENT_STOP,
    operation: 'agent-stop',
    direction: 'user → gateway → compute',
    section: 'R4-6',
    body: stopBody,
    class: CONTROL,
    costUs: CHECK_US + 15,
    sentBy: 'users',
    isPersonal: true,
    on: fromOwner(onStop, toHost),
  },
  {
    kind: kinds.AGENTS,
    operation: 'agents',
    direction: 'user → gateway → compute',
    section: 'R4-6',
    body: record({}),
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'users',
    isPersonal: true,
    expectsReply: true,
    on: fromOwner(onList, toHost),
  },
  {
    kind: kinds.AGENTS_FOUND,
    operation: 'agents',
    direction: 'compute → gateway → user',
    section: 'R4-6',
    body: agentsBody,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'members',
    on: toOwner,
  },
  {
    kind: kinds.STEP,
    operation: 'step',
    direction: 'user → gateway → compute',
    section: 'R4-6',
    body: stepBody,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'users',
    isPersonal: true,
    on: fromOwner(onStep, toHost),
  },
  {
    kind: kinds.STEP_RESULT,
    operation: 'step',
    direction: 'compute → gateway → user',
    section: 'R4-6',
    body: stepResultShape,
    class: REQUESTS,
    costUs: CHECK_US + 15,
    sentBy: 'members',
    on: toOwner,
  },
];

/** Handles a message that the owner sends to a gateway, and that the gateway forwards to a host. */
function fromOwner<E extends Envelope>(
  onHost: (step: Step, envelope: E) => void,
  onGateway: RoleHandler<Step, Gateway, E>,
): Handler<Step, E> {
  return (step, _, envelope) => {
    const { gateway, compute } = step.node;
    if (gateway !== null && envelope.from === envelope.origin) return onGateway(step, gateway, envelope);
    return compute !== null && onHost(step, envelope);
  };
}

function toHost(step: Step, _: Gateway, envelope: Parameters<typeof relayFromOwner>[1]): void {
  relayFromOwner(step, envelope);
}

function toOwner(step: Step, _: unknown, envelope: Envelope): boolean {
  return step.node.gateway !== null && relayToOwner(step, envelope);
}
