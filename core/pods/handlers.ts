/** The steps that the handlers of pod messages share. A node can be both a pod client and a pod host. */
import type { Handler, RoleHandler } from '../base/message.ts';
import { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import { NOT_READY, OVERLOADED, UNKNOWN_OUTCOME } from '../schema/outcomes.ts';
import { because } from '../wording/reason.ts';
import { classOfOperation, findSlot } from './base/capacity.ts';
import { hasStalledDisk, podError, refuse } from './base/errors.ts';
import type { PodHost } from './base/state.ts';
import { onPodRequest } from './client/client.ts';
import { onPodAnswer } from './client/replies.ts';
import { createPodClient } from './client/state.ts';
import { QUARANTINED, watchClock } from './metadata/absence.ts';
import { isPeerHost } from './metadata/lease.ts';
import { watchOwnRemoval } from './metadata/removals.ts';
import type { Node, Step } from './node.ts';
import { changesPod, displaceOperation } from './operations/operations.ts';

type HostHandler<E> = RoleHandler<Step, PodHost, E>;
type PodRequest = Envelope<kinds.PodRequestKind>;
/** Returns false to leave the message to the pod host. */
type ClientHandler<S, E> = (step: S, envelope: E) => boolean;

/** Offers a message to the client side, and then to the pod host, which first checks whether it must enter quarantine. */
export function atClientOrHost<S extends Step, E extends Envelope>(
  onClient: ClientHandler<S, E>,
  onHost?: HostHandler<E>,
): Handler<S, E> {
  return (step, _, envelope) => {
    const { pods } = step.node;
    if (pods !== null) watchClock(step, pods);
    if (onClient(step, envelope)) return true;
    if (pods === null) return false;
    watchOwnRemoval(step, pods);
    return onHost !== undefined && onHost(step, pods, envelope);
  };
}

export function atHost<E extends Envelope>(handle: HostHandler<E>): Handler<Step, E> {
  return atClientOrHost(() => false, handle);
}

export function fromPeerHost<E extends Envelope>(handle: HostHandler<E>): HostHandler<E> {
  return (step, pods, envelope) => isPeerHost(step.node, envelope.from) && handle(step, pods, envelope);
}

/** Refuses a request while the host is starting or in quarantine. */
export function whenServing<E extends Envelope>(
  handle: HostHandler<E>,
  { isAllowedInQuarantine = false } = {},
): HostHandler<E> {
  return (step, pods, envelope) => {
    if (pods.isQuarantined && !isAllowedInQuarantine) refuse(step, envelope, QUARANTINED);
    else if (step.now.monoUs >= pods.readyUs) handle(step, pods, envelope);
    else refuse(step, envelope, podError(NOT_READY, because('pod-host-starting')));
  };
}

const STALLED = because('disk-stalled');

/** Refuses a request while the disk is stalled, so that the gateway asks the next host (R3-9). */
export function unlessStalled<E extends Envelope>(handle: HostHandler<E>): HostHandler<E> {
  return (step, pods, envelope) => {
    const open = pods.works.get(envelope.origin, envelope.originBoot, envelope.n);
    // An open request that is past its own write does not need the disk any more.
    const needsDisk = open === undefined || pods.entries.get(open.pod)!.storing !== 0;
    if (!needsDisk || !hasStalledDisk(step.node, step.now)) return handle(step, pods, envelope);
    const mayBeApplied = open !== undefined && changesPod(open);
    refuse(step, envelope, podError(mayBeApplied ? UNKNOWN_OUTCOME : NOT_READY, STALLED));
  };
}

/** Handles a user's request: the pod client forwards it, and the pod host runs it as an operation. */
export function asOperation<E extends PodRequest>(
  start: HostHandler<E>,
  options?: { isAllowedInQuarantine: boolean },
): Handler<Step, E> {
  const onHost: HostHandler<E> = (step, pods, envelope) => startOperation(step, pods, envelope, start);
  return atClientOrHost(forwardRequest, whenServing(unlessStalled(onHost), options));
}

/** Passes a reply to the pod client. Returns false if no request is waiting for it. */
export function onClientReply(step: Step, envelope: Envelope): boolean {
  return step.node.podClient !== null && onPodAnswer(step, step.node.podClient, envelope);
}

function forwardRequest(step: Step, envelope: PodRequest): boolean {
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

function startOperation<E extends PodRequest>(
  step: Step,
  pods: PodHost,
  envelope: E,
  start: HostHandler<E>,
): void {
  const operation = pods.works.get(envelope.origin, envelope.originBoot, envelope.n);
  if (operation !== undefined) {
    // A retry, possibly through another gateway. The reply goes to the latest sender.
    operation.asker = envelope.from;
    operation.attempt = envelope.attempt;
    if (operation.read !== null && envelope.kind === kinds.POD_READ) {
      // The new gateway has its own region and wrapping key. The rest of the request is unchanged.
      const { region, opening, agreement } = envelope.body;
      operation.read = { ...operation.read, region, opening, agreement };
    }
    return;
  }
  const slot = findSlot(step.node, pods.works, (one) => classOfOperation(pods, one), envelope);
  if (slot === null) {
    refuse(step, envelope, podError(OVERLOADED, because('host-request-limit')));
    return;
  }
  const { size } = pods.works;
  start(step, pods, envelope);
  // A request that was refused or answered at once needs no slot.
  if (slot.displaced !== null && pods.works.size > size) displaceOperation(step, pods, slot.displaced);
}
