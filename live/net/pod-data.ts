/** Describes the pod data that an envelope carries, for the code that buffers and transfers it. */
import type { Envelope } from '../../core/kernel/envelope.ts';
import { hasKind } from '../../core/kernel/payload.ts';
import type { Pure } from '../../core/kernel/peers.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { podIdOf } from '../../core/schema/pod-documents.ts';
import type { Budget } from '../devices/pod-buffer.ts';

/** Between members, larger pod data is downloaded separately. */
const MAX_INLINE_BYTES = 16 * 1024;
const { POD_CHUNK, POD_COPY, POD_FOUND, POD_KEY_COPY, POD_KEY_GIVEN, POD_WRITE } = kinds;
const POD_KINDS = [POD_WRITE, POD_FOUND, POD_COPY, POD_CHUNK, POD_KEY_GIVEN, POD_KEY_COPY];

export type PodDataEnvelope = Envelope<(typeof POD_KINDS)[number]>;

export function carriesPodData(envelope: Envelope): envelope is PodDataEnvelope {
  return hasKind(envelope, POD_KINDS);
}

export function isBulk({ sizeBytes }: Ref): boolean {
  return sizeBytes > MAX_INLINE_BYTES;
}

/** Returns the pod of an envelope that carries pod data. */
export function podOf(pure: Pure, { kind, body }: PodDataEnvelope): string {
  if (kind === POD_CHUNK || kind === POD_KEY_GIVEN) return body.pod;
  const { owner, number } = body.policy.terms;
  return podIdOf(pure, owner, number);
}

/** Returns the budget that the receiver charges. A write from its owner is still to be relayed. */
export function budgetOf({ kind, from, origin }: Envelope): Budget {
  const isRelayed = kind === POD_FOUND || kind === POD_KEY_GIVEN || (kind === POD_WRITE && from === origin);
  return isRelayed ? 'relayed' : 'stored';
}

/** Returns a transfer's lane and key; see lanes.ts. Users' requests do not wait behind replication. */
export function placeOf(peer: string, pod: string, envelope: Envelope): [lane: string, key: string] {
  const { kind, origin, originBoot, n, body } = envelope;
  if (kind === POD_CHUNK) return [`${peer} replication`, `${pod} ${body.hash}`];
  if (kind === POD_COPY) return [`${peer} replication`, `${pod} ${body.revision}`];
  return [`${peer} ${kind}`, `${origin} ${originBoot} ${n}`];
}
