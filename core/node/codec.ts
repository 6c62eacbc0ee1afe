import { DocumentEncoder, Decoder, numberOf, renumber, sizeOfValue } from '../kernel/document-codec.ts';
import type { Ids } from '../kernel/peers.ts';
import { measureVarint, type Refusal } from '../kernel/bytes.ts';
import { Envelope, type AnyEnvelope } from '../kernel/envelope.ts';
import { typeOfKind, isKnownType } from '../schema/kinds.ts';
import { KINDS } from './protocol.ts';
import { PROTOCOL } from './version.ts';
const MAGIC = 0x57;
/** The maximum size of an envelope, excluding referenced content. */
export const MAX_ENVELOPE_BYTES = 1 << 20;

/** Encodes envelopes and documents into a reused buffer. Each driver has one encoder. */
export class Encoder extends DocumentEncoder {
  envelope(envelope: Envelope): Uint8Array {
    const writer = this.begin();
    writer.byte(MAGIC);
    writer.byte(PROTOCOL);
    writer.varint(envelope.kind);
    this.peer(envelope.from);
    this.peer(envelope.to);
    this.peer(envelope.origin);
    writer.varint(envelope.originBoot);
    writer.varint(envelope.n);
    writer.varint(envelope.attempt);
    this.value(KINDS[envelope.kind]!.body, envelope.body);
    return writer.take();
  }
}

/** Decodes into `into`. Returns null, or an error, which leaves `into` invalid and allocates no peer numbers in `ids`. */
export function decodeEnvelope(bytes: Uint8Array, ids: Ids, into: AnyEnvelope): Refusal | null {
  if (bytes.length > MAX_ENVELOPE_BYTES) return 'too-large';
  const decoder = new Decoder(bytes);
  const { reader } = decoder;
  if (reader.byte() !== MAGIC) return reader.refusal ?? 'bad-magic';
  if (reader.byte() !== PROTOCOL) return reader.refusal ?? 'bad-version';
  const kind = reader.varint();
  if (reader.refusal !== null) return reader.refusal;
  if (!isKnownType(typeOfKind(kind))) return 'unknown-type';
  const entry = KINDS[kind];
  if (entry === undefined) return 'unknown-operation';
  decoder.header();
  const body = decoder.value(entry.body);
  if (reader.refusal === null && reader.remaining > 0) reader.refuse('trailing-bytes');
  if (reader.refusal !== null) return reader.refusal;

  const numbers = decoder.seen.map((id) => ids.peerOf(id));
  into.kind = kind;
  into.from = numberOf(decoder.from, numbers);
  into.to = numberOf(decoder.to, numbers);
  into.origin = numberOf(decoder.origin, numbers);
  into.originBoot = decoder.originBoot;
  into.n = decoder.n;
  into.attempt = decoder.attempt;
  into.body = renumber(entry.body, body, numbers);
  into.sizeBytes = sizeOfEnvelope(into as Envelope);
  return null;
}

/**
 * Returns an envelope's wire size without encoding it. Each peer counts as a full id, even if it is repeated, and a
 * reason counts without its English.
 */
export function sizeOfEnvelope(envelope: Envelope): number {
  return sizeOfHead(envelope) + sizeOfValue(KINDS[envelope.kind]!.body, envelope.body);
}

export function sizeOfHead({ kind, originBoot, n, attempt }: Envelope): number {
  const idsBytes = 3 * 33;
  return (
    2 + measureVarint(kind) + idsBytes + measureVarint(originBoot) + measureVarint(n) + measureVarint(attempt)
  );
}
