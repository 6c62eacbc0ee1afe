import { OBSERVER, type Peer } from '../kernel/peers.ts';
import type { BodyFor, Kind } from '../kernel/payload.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Step } from './node.ts';
import type { Reason } from '../wording/reason.ts';

export type ReplyTarget = Pick<Envelope, 'from' | 'origin' | 'originBoot' | 'n' | 'attempt'>;

/** Replies to the sender of `envelope`, with the same request id and attempt. */
export function reply<K extends Kind>(
  { node, out }: Step,
  envelope: ReplyTarget,
  kind: K,
  body: BodyFor<K>,
): void {
  const { from, origin, originBoot, n, attempt } = envelope;
  out.send(kind, node.self, from, origin, originBoot, n, attempt, body);
}

/** Sends a message under a new request id. Returns its sequence number, which any reply will carry. */
export function send<K extends Kind>({ node, out }: Step, kind: K, to: Peer, body: BodyFor<K>): number {
  const n = node.nextN++;
  out.send(kind, node.self, to, node.self, node.bootCount, n, 0, body);
  return n;
}

/** Reports an event about a peer to the observer. `envelope` is the cause, or null if a timer caused the event. */
export function note(step: Step, envelope: Envelope | null, what: number, about: Peer): void {
  const body: kinds.Noted = {
    note: what,
    model: '',
    chosen: about,
    stage: 0,
    code: 0,
    rejected: [],
    why: '',
  };
  sendNote(
    step,
    envelope ?? { origin: step.node.self, originBoot: step.node.bootCount, n: 0, attempt: 0 },
    body,
  );
}

interface RequestId {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
  readonly attempt: number;
}

export function noteRequest(
  step: Step,
  request: RequestId,
  what: number,
  model: string,
  chosen: Peer,
  stage: number,
  code: number,
  rejected: readonly kinds.RejectedCandidate[],
): void {
  const body: kinds.Noted = {
    note: what,
    model,
    chosen,
    stage,
    code,
    rejected: rejected as kinds.RejectedCandidate[],
    why: '',
  };
  sendNote(step, request, body);
}

/** Reports that `about` is the only node of its type, and so a single point of failure (R3-1). */
export function noteSinglePoint(step: Step, about: Peer, why: Reason): void {
  noteDecision(step, kinds.NOTE_ALONE, '', about, why);
}

export function noteDiscovered(step: Step, source: Peer, cluster: string): void {
  noteDecision(step, kinds.NOTE_DISCOVERED, cluster, source, '');
}

/** Reports a node's current trust level and the reason for it (R8.1-3). */
export function noteLevel(step: Step, about: Peer, level: number, why: Reason): void {
  noteDecision(step, kinds.NOTE_LEVEL, '', about, why, [], level);
}

/** Reports a decision about a pod, model or member, with its reason, the peer involved and the rejected alternatives. */
export function noteDecision(
  step: Step,
  what: number,
  subject: string,
  about: Peer,
  why: Reason,
  others: readonly kinds.RejectedCandidate[] = [],
  code = 0,
): void {
  const id = { origin: step.node.self, originBoot: step.node.bootCount, n: 0, attempt: 0 };
  sendNote(step, id, {
    note: what,
    model: subject.slice(0, 128),
    chosen: about,
    stage: 0,
    code,
    rejected: others.slice(0, kinds.MAX_REJECTED),
    why,
  });
}

function sendNote({ node, out }: Step, request: RequestId, body: kinds.Noted): void {
  const { origin, originBoot, n, attempt } = request;
  out.send(kinds.NOTED, node.self, OBSERVER, origin, originBoot, n, attempt, body);
}
