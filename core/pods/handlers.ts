/** The steps that the handlers of pod messages share. A node can be both a pod client and a pod host. */
import type { Handler, RoleHandler } from '../base/message.ts';
import { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import { NOT_READY, OVERLOADED } from '../schema/outcomes.ts';
import type { PodRead } from '../schema/pod-records.ts';
import { because } from '../wording/reason.ts';
import { classOfOperation, findSlot } from './base/capacity.ts';
import { fault, refuse } from './base/errors.ts';
import type { PodHost } from './base/state.ts';
import { onPodRequest } from './client/client.ts';
import { onPodAnswer } from './client/replies.ts';
import { createPodClient } from './client/state.ts';
import { QUARANTINED, watchClock } from './metadata/absence.ts';
import { isPeerHost } from './metadata/lease.ts';
import { watchOwnRemoval } from './metadata/removals.ts';
import type { Node, Step } from './node.ts';
import { displaceOperation } from './operations/operations.ts';

type HostHandler = RoleHandler<Step, PodHost>;
/** Returns false to leave the message to the pod host. */
type ClientHandler<S> = (step: S, envelope: Envelope) => boolean;

/** Offers a message to the client side, and then to the pod host, which first checks whether it must enter quarantine. */
export function atClientOrHost<S extends Step>(onClient: ClientHandler<S>, onHost?: HostHandler): Handler<S> {
  return (step, _, envelope) => {
    const { pods } = step.node;
    if (pods !== null) watchClock(step, pods);
    if (onClient(step, envelope)) return true;
    if (pods === null) return false;
    watchOwnRemoval(step, pods);
    return onHost !== undefined && onHost(step, pods, envelope);
  };
}

export function atHost(handle: HostHandler): Handler<Step> {
  return atClientOrHost(() => false, handle);
}

export function fromPeerHost(handle: HostHandler): HostHandler {
  return (step, pods, envelope) => isPeerHost(step.node, envelope.from) && handle(step, pods, envelope);
}

/** Refuses a request while the host is starting or in quarantine. */
export function whenServing(handle: HostHandler, { isAllowedInQuarantine = false } = {}): HostHandler {
  return (step, pods, envelope) => {
    if (pods.isQuarantined && !isAllowedInQuarantine) refuse(step, envelope, QUARANTINED);
    else if (step.now.monoUs >= pods.readyUs) handle(step, pods, envelope);
    else refuse(step, envelope, fault(NOT_READY, because('pod-host-starting')));
  };
}

/** Handles a user's request: the pod client forwards it, and the pod host runs it as an operation. */
export function asOperation(start: HostHandler, options?: { isAllowedInQuarantine: boolean }): Handler<Step> {
  const onHost: HostHandler = (step, pods, envelope) => startOperation(step, pods, envelope, start);
  return atClientOrHost(forwardRequest, whenServing(onHost, options));
}

/** Passes a reply to the pod client. Returns false if no request is waiting for it. */
export function onClientReply(step: Step, envelope: Envelope): boolean {
  return step.node.podClient !== null && onPodAnswer(step, step.node.podClient, envelope);
}

function forwardRequest(step: Step, envelope: Envelope): boolean {
  const { node } = step;
  const { from, origin } = envelope;
  // Another compute node's read has already passed through its own pod client, so it is for this node's pod host.
  const isForClient =
    from === node.self
      ? isOwnReading(node, envelope)
      : node.gateway !== null && !kinds.isReadForModel(envelope);
  if (!isForClient || from !== origin) return false;
  onPodRequest(step, (node.podClient ??= createPodClient()), envelope);
  return true;
}

/** Returns true for a compute node's initial read, which goes to its own pod client. */
function isOwnReading({ self, compute }: Node, { kind, from, attempt }: Envelope): boolean {
  return compute !== null && kind === kinds.POD_READ && from === self && attempt === 0;
}

function startOperation(step: Step, pods: PodHost, envelope: Envelope, start: HostHandler): void {
  const operation = pods.works.get(envelope.origin, envelope.originBoot, envelope.n);
  if (operation !== undefined) {
    // A retry, possibly through another gateway. The reply goes to the latest sender.
    operation.asker = envelope.from;
    operation.attempt = envelope.attempt;
    if (operation.read !== null && envelope.kind === kinds.POD_READ) {
      // The new gateway has its own region and wrapping key. The rest of the request is unchanged.
      const { region, opening, agreement } = envelope.body as PodRead;
      operation.read = { ...operation.read, region, opening, agreement };
    }
    return;
  }
  const slot = findSlot(step.node, pods.works, (one) => classOfOperation(pods, one), envelope);
  if (slot === null) {
    refuse(step, envelope, fault(OVERLOADED, because('host-request-limit')));
    return;
  }
  const { size } = pods.works;
  start(step, pods, envelope);
  // A request that was refused or answered at once needs no slot.
  if (slot.displaced !== null && pods.works.size > size) displaceOperation(step, pods, slot.displaced);
}
