/** The messages between a compute node and its accelerator, and the replies about its jobs' pods. */
import { atRole, CHECK_US, type Message } from '../base/message.ts';
import { Envelope } from '../kernel/envelope.ts';
import { atClientOrHost, onClientReply } from '../pods/handlers.ts';
import { watchClock } from '../pods/metadata/absence.ts';
import { inferBody, inferredBody, upstreamSlotsBody } from '../schema/device-bodies.ts';
import * as kinds from '../schema/kinds.ts';
import { CONTROL, DEVICES, REQUESTS } from '../schema/message-classes.ts';
import { podCheckedBody, podFoundBody } from '../schema/pod-records.ts';
import { onInferred, onPodReadResult, onUpstreamSlots } from './compute.ts';
import { onConsentChecked } from './consent-watch.ts';
import type { Node, Step } from './node.ts';

const atCompute = atRole((node: Node) => node.compute);

export const INFERENCE_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.INFER,
    operation: 'infer',
    direction: 'node → ACCELERATOR',
    section: 'R5.3-1',
    body: inferBody,
    class: REQUESTS,
    costUs: 0,
  },
  {
    kind: kinds.INFERRED,
    operation: 'inferred',
    direction: 'ACCELERATOR → node',
    section: 'R5.3-1',
    body: inferredBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'ACCELERATOR',
    on: atCompute(onInferred),
  },
  {
    kind: kinds.UPSTREAM_SLOTS,
    operation: 'upstream-slots',
    direction: 'ACCELERATOR → node',
    section: 'R2-13',
    body: upstreamSlotsBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'ACCELERATOR',
    on: atCompute(onUpstreamSlots),
  },
  {
    kind: kinds.POD_FOUND,
    operation: 'pod',
    direction: 'pod host → gateway → user',
    section: 'R6.2-1',
    body: podFoundBody,
    class: REQUESTS,
    costUs: CHECK_US + 20,
    sentBy: 'anybody',
    on: atClientOrHost(onPodFound),
  },
  {
    kind: kinds.POD_CHECKED,
    operation: 'pod-check',
    direction: 'pod host → compute',
    section: 'R6.2-4',
    body: podCheckedBody,
    class: CONTROL,
    costUs: CHECK_US + 5,
    sentBy: 'members',
    on(step, _, envelope) {
      if (step.node.pods !== null) watchClock(step, step.node.pods);
      return onConsentChecked(step, envelope);
    },
  },
];

/** A pod host sends this to the pod client. For a job's input, the client then sends it to its own node. */
function onPodFound(step: Step, envelope: Envelope): boolean {
  const { self, compute } = step.node;
  if (onClientReply(step, envelope)) return true;
  const isOwnRead = envelope.from === self && envelope.origin === self;
  return compute !== null && isOwnRead && onPodReadResult(step, compute, envelope);
}
