/** Rewrites or withholds envelopes for nodes of the previous release, which drop a message that they cannot decode. */
import { createEnvelope, type Envelope } from '../../core/kernel/envelope.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { Encoder } from '../../core/node/codec.ts';
import { LEASED } from '../../core/schema/kinds.ts';
import { isExtendedKind } from '../../core/schema/message-types.ts';
import { bareFrame, type OutgoingFrame } from '../base/frames.ts';
import { UPGRADED_FIELD, type Greeting } from './greeting.ts';

export interface Parcel extends OutgoingFrame {
  readonly kind: number;
  /** Replaces `bytes` for a node of release 0.5.0. A queued parcel's receiver has not named its release yet. */
  readonly bytesWithoutUpgraded?: Uint8Array | null;
}

/** Sends a parcel in the form that the peer can decode. Returns null, or the reason for not sending it. */
export function emitParcel(
  socket: { emit(event: 'bare', ...frame: unknown[]): unknown },
  greeting: Greeting,
  parcel: Parcel,
): string | null {
  if (isExtendedKind(parcel.kind) && !greeting.kinds.includes(parcel.kind)) return 'unsupported by peer';
  const downgraded = greeting.fields.includes(UPGRADED_FIELD) ? null : parcel.bytesWithoutUpgraded;
  socket.emit('bare', ...bareFrame({ bytes: downgraded ?? parcel.bytes, contents: parcel.contents }));
  return null;
}

/** Returns the envelope's encoding for a node of release 0.5.0, or null if it needs no change. */
export function omitUpgraded(envelope: Envelope, ids: Ids): Uint8Array | null {
  if (envelope.kind !== LEASED || !envelope.body.upgraded) return null;
  return new Encoder(ids).envelope(createEnvelope(envelope, LEASED, { ...envelope.body, upgraded: null }));
}
