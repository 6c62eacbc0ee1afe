/** Rewrites or withholds envelopes for nodes of earlier releases, which drop a message that they cannot decode. */
import { splitKeepAlive } from '../../core/base/keep-alives.ts';
import { LEDGER_GOSSIP, type LedgerGossip } from '../../core/economy/ledger/gossip.ts';
import { Envelope, type Header, createEnvelope } from '../../core/kernel/envelope.ts';
import { hasKind, type Kind, type BodyFor } from '../../core/kernel/payload.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { Encoder } from '../../core/node/codec.ts';
import { RULINGS_GOSSIP, type Gossip } from '../../core/rulings/replication.ts';
import {
  CROSS,
  LEASE,
  LEASED,
  POD_METADATA_STORED,
  POD_WRITTEN,
  RUN,
  WORKING,
} from '../../core/schema/kinds.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { knowsChunks, knowsHostSets, UPGRADED_FIELD, type Greeting } from './greeting.ts';
import { GOVERNANCE_GOSSIP, type DocumentBatch } from '../../core/governance/gossip.ts';
import { isExtendedKind } from '../../core/schema/message-types.ts';
import { bareFrame, type OutgoingFrame } from '../base/frames.ts';
import { KEYS_PAGE, KEYS_PULL } from '../../core/economy/api-keys/replication.ts';

const LEGACY_DEADLINE_US = 60_000_000;

export interface Parcel extends OutgoingFrame {
  readonly kind: number;
  /** Replaces `bytes` for a node of release 0.4.0 or earlier. */
  readonly bytesWithoutNewFields?: Uint8Array | null;
  /** Replaces `bytes` for a node of release 0.5.0. */
  readonly bytesWithoutUpgraded?: Uint8Array | null;
}

/** Sends a parcel in the form that the peer can decode. Returns null, or the reason for not sending it. */
export function emitParcel(
  socket: { emit(event: 'bare', ...frame: unknown[]): unknown },
  greeting: Greeting,
  parcel: Parcel,
): string | null {
  if (isExtendedKind(parcel.kind) && !greeting.kinds.includes(parcel.kind)) return 'unsupported by peer';
  const bytes =
    (knowsHostSets(greeting) ? null : parcel.bytesWithoutNewFields) ??
    (greeting.fields.includes(UPGRADED_FIELD) ? null : parcel.bytesWithoutUpgraded) ??
    parcel.bytes;
  socket.emit(
    'bare',
    ...bareFrame({ ...parcel, bytes }, parcel.kind === LEASED ? !knowsChunks(greeting) : isLegacy(greeting)),
  );
  return null;
}

/** Returns the separate keep-alives that a peer up to release 0.3.0 needs instead of a batch, or null. */
export function unbatch(envelope: Envelope, greeting: Greeting | undefined): Envelope[] | null {
  const isBatch = envelope.kind === WORKING && Boolean(envelope.body.others);
  return isBatch && !knowsChunks(greeting) ? splitKeepAlive(envelope) : null;
}

export function isLegacy({ release }: Greeting): boolean {
  return /^0\.[12]\./.test(release ?? '0.1.0');
}

/** Returns the envelope's encoding for a legacy node, or null if it needs no change. */
export function downgrade(envelope: Envelope, ids: Ids): Uint8Array | null {
  const body = downgradeBody(envelope);
  return body === null ? null : encodeWith(envelope, body, ids);
}

const HOST_SET_KINDS = [LEASE, LEASED, POD_METADATA_STORED, KEYS_PULL, KEYS_PAGE];

/** Returns the envelope's encoding for a node of release 0.4.0 or earlier, or null if it needs no change. */
export function omitNewFields(envelope: Envelope, ids: Ids): Uint8Array | null {
  if (envelope.kind === POD_WRITTEN)
    return encodeWith(envelope, { ...envelope.body, isSuperseded: null }, ids);
  if (!hasKind(envelope, HOST_SET_KINDS)) return null;
  return encodeWith(envelope, { ...envelope.body, majority: null, voidedWallUs: null, upgraded: null }, ids);
}

/** Returns the envelope's encoding for a node of release 0.5.0, or null if it needs no change. */
export function omitUpgraded(envelope: Envelope, ids: Ids): Uint8Array | null {
  if (envelope.kind !== LEASED || !envelope.body.upgraded) return null;
  return encodeWith(envelope, { ...envelope.body, upgraded: null }, ids);
}

function encodeWith<K extends Kind>(
  envelope: Header & { readonly kind: K },
  body: BodyFor<K>,
  ids: Ids,
): Uint8Array {
  return new Encoder(ids).envelope(createEnvelope(envelope, envelope.kind, body));
}

function downgradeBody({ kind, body }: Envelope): BodyFor<Kind> | null {
  // Release 0.3.0 needs this form too. A host that gets no inventory position sends the other no chunks.
  if (kind === LEASED)
    return { ...body, inventorySeq: null, majority: null, voidedWallUs: null, upgraded: null };
  if (kind === RUN) return shortenDeadline(body);
  if (kind === LEDGER_GOSSIP) return omitRedemptions(body);
  if (kind === RULINGS_GOSSIP) return omitAudits(body);
  if (kind === GOVERNANCE_GOSSIP) return omitCouncil(body);
  if (kind !== CROSS) return null;
  const { want } = body;
  return {
    ...body,
    want: { ...(shortenDeadline(want) ?? want), conversation: null },
    withinUs: null,
  };
}

/** The wall-clock deadline stays, because both clusters derive the id for settlement from it. */
function shortenDeadline(spec: RequestSpec): RequestSpec | null {
  return spec.timeLeftUs > LEGACY_DEADLINE_US ? { ...spec, timeLeftUs: LEGACY_DEADLINE_US } : null;
}

function omitRedemptions({ documents, isNews }: LedgerGossip): LedgerGossip | null {
  const readable = documents.filter(({ subscription }) => !subscription?.redemption);
  return readable.length === documents.length ? null : { documents: readable, isNews };
}

function omitAudits({ rulings, isNews }: Gossip): Gossip | null {
  const readable = rulings.filter(({ audit }) => !audit);
  return readable.length === rulings.length ? null : { rulings: readable, isNews };
}

/** Release 0.2.0 cannot decode an appointed council's charter. A batch holds the documents of one log. */
function omitCouncil({ documents }: DocumentBatch): DocumentBatch | null {
  return documents.some(({ charter }) => charter?.council) ? { documents: [] } : null;
}
