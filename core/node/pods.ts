import { NEVER_US } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node, Step } from './node-state.ts';
import {
  nextPodClientUs,
  onPodAnswer,
  onPodClientAlarm,
  onPodClientKeys,
  onPodClientLeased,
  onPodRequest,
} from '../pods/client/client.ts';
import { createPodClient } from '../pods/client/state.ts';
import { onPodReadResult } from '../inference/compute.ts';
import { reply } from '../base/send.ts';
import { onConsentChecked } from '../inference/consent-watch.ts';
import { hasMemberType } from '../membership/members.ts';
import { watchClock } from '../pods/metadata/absence.ts';
import { checkRunningUse } from '../pods/access/reads.ts';
import type { PodCheck } from '../schema/pod-records.ts';
import { nextPodHostUs, onPodHostAlarm, onPodKeys, onPods } from '../pods/host.ts';

/** Dispatches a pod message to the node's pod client or pod host. Returns false if neither accepts it. */
export function receivePods(step: Step, envelope: Envelope): boolean {
  const { node, now } = step;
  const { pods, gateway, podClient } = node;
  const { kind, from, origin } = envelope;
  if (pods !== null) watchClock(step, pods);
  if (kind === kinds.POD_CHECKED) return onConsentChecked(step, envelope);
  if (kind === kinds.POD_CHECK) {
    if (pods === null || from !== origin || !hasMemberType(node, from, 'compute')) return false;
    const checked = checkRunningUse(node, pods, now, envelope.body as PodCheck, origin);
    if (checked !== null) reply(step, envelope, kinds.POD_CHECKED, checked);
    return true;
  }
  // A compute node reads model input through its own pod client, so its request is for this node's pod host, not its
  // client.
  const isPodRequest =
    from === node.self ? isOwnReading(node, envelope) : gateway !== null && !kinds.isReadForModel(envelope);
  if (isPodRequest && from === origin && kinds.POD_REQUESTS.includes(kind)) {
    onPodRequest(step, (node.podClient ??= createPodClient()), envelope);
    return true;
  }
  if (podClient !== null) {
    if (kind === kinds.LEASED && onPodClientLeased(node, podClient, now, envelope)) return true;
    // If a gateway is also a pod host, its client's requests to itself pass through here too. Match only replies.
    const isAnswer = kind >= kinds.POD_WRITTEN && kind <= kinds.POD_KEY_GIVEN;
    if (isAnswer && onPodAnswer(step, podClient, envelope)) return true;
  }
  if (kind === kinds.POD_FOUND && node.compute !== null && from === node.self && origin === node.self)
    return onPodReadResult(step, node.compute, envelope);
  return pods !== null && onPods(step, pods, envelope);
}

/** Routes a KEYS reply about pod keys. Returns false if the node has no pod role. */
export function receiveKeys(step: Step, envelope: Envelope): boolean {
  const { pods, podClient } = step.node;
  if (podClient !== null) onPodClientKeys(step, podClient, envelope);
  if (pods !== null) {
    watchClock(step, pods);
    onPodKeys(step, pods, envelope);
  }
  return podClient !== null || pods !== null;
}

/** Routes a refusal to the pod client. Returns false if no pod request is waiting for it. */
export function receivePodRefusal(step: Step, envelope: Envelope): boolean {
  return step.node.podClient !== null && onPodAnswer(step, step.node.podClient, envelope);
}

export function wakePods(step: Step): void {
  const { node } = step;
  if (node.pods !== null) onPodHostAlarm(step, node.pods);
  if (node.podClient !== null) onPodClientAlarm(step, node.podClient);
}

export function nextPodsUs({ pods, podClient }: Node): number {
  const hostUs = pods === null ? NEVER_US : nextPodHostUs(pods);
  return podClient === null ? hostUs : Math.min(hostUs, nextPodClientUs(podClient));
}

/** Returns true for a compute node's initial read, which goes to its own pod client. */
function isOwnReading({ self, compute }: Node, { kind, from, attempt }: Envelope): boolean {
  return compute !== null && kind === kinds.POD_READ && from === self && attempt === 0;
}
