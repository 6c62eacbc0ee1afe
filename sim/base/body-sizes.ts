import { measureVarint } from '../../core/kernel/bytes.ts';
import { memberShape, type Member } from '../../core/membership/member.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { record, type Shape } from '../../core/kernel/shape.ts';
import { sizeOfHead } from '../../core/node/codec.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { measureOf, type Measure } from './measures.ts';

const CACHE_SLOTS = 1 << 10;
const MAX_MEMBER_SLOTS = 1 << 14;

/** For each message kind with a member list: the name of that field, and a size function for the other fields. */
const WITH_MEMBERS = Array.from(KINDS, (entry) => (entry === undefined ? null : splitMembers(entry.body)));

function splitMembers(body: Shape): { readonly field: string; readonly measureRest: Measure } | null {
  if (body.tag !== 'record') return null;
  const at = body.shapes.findIndex((shape) => shape.tag === 'list' && shape.item === memberShape);
  if (at < 0) return null;
  const rest = body.names.map((name, i) => [name, body.shapes[i]] as const).toSpliced(at, 1);
  return { field: body.names[at], measureRest: measureOf(record(Object.fromEntries(rest))) };
}

const measureMember = measureOf(memberShape);

/** Size function per message kind, compiled on first use. */
const MEASURES = KINDS.map((): Measure | null => null);

function sizeOfBody(kind: number, body: unknown): number {
  return (MEASURES[kind] ??= measureOf(KINDS[kind]!.body))(body);
}

/** A faster equivalent of `sizeOfEnvelope`. */
export function measureEnvelope(envelope: Envelope): number {
  return sizeOfHead(envelope) + sizeOfBody(envelope.kind, envelope.body);
}

/** Computes encoded body sizes. Caches recent results, because most nodes send the same body repeatedly. */
export class BodySizes {
  /** Direct-mapped cache by sender: the last body, its kind and its size. */
  private readonly bodies = new Array<unknown>(CACHE_SLOTS).fill(null);
  private readonly kinds = new Int32Array(CACHE_SLOTS);
  private readonly bytes = new Int32Array(CACHE_SLOTS);
  /** Direct-mapped cache by peer: the last member entry that had a certificate, and its size. */
  private members: (Member | null)[] = [null];
  private memberBytes = new Int32Array(1);

  /** Returns the body's size in bytes. `sender` is only a cache key. */
  of(sender: number, { kind, body }: Envelope): number {
    const place = sender & (CACHE_SLOTS - 1);
    if (this.bodies[place] === body && this.kinds[place] === kind) return this.bytes[place];
    this.bodies[place] = body;
    this.kinds[place] = kind;
    return (this.bytes[place] = this.measure(kind, body));
  }

  /** Checkpoints start with an empty cache. */
  clone(): BodySizes {
    return new BodySizes();
  }

  private measure(kind: number, body: unknown): number {
    const split = WITH_MEMBERS[kind];
    if (split === null) return sizeOfBody(kind, body);
    const members = (body as Record<string, readonly Member[]>)[split.field];
    let sizeBytes = measureVarint(members.length) + split.measureRest(body);
    const { members: known, memberBytes } = this;
    const mask = known.length - 1;
    for (let i = 0; i < members.length; i++) {
      const member = members[i];
      const place = member.peer & mask;
      sizeBytes += known[place] === member ? memberBytes[place] : this.sizeOfMember(member, place);
    }
    return sizeBytes;
  }

  /** Caches the size of entries that have a certificate, because all nodes gossip the same object about a new member. */
  private sizeOfMember(member: Member, place: number): number {
    const sizeBytes = measureMember(member);
    if (member.certificate === null) return sizeBytes;
    // The cache grows on demand, because fuzzing creates thousands of small worlds.
    if (member.peer >= this.members.length && this.members.length < MAX_MEMBER_SLOTS) this.growMemberCache();
    else {
      this.members[place] = member;
      this.memberBytes[place] = sizeBytes;
    }
    return sizeBytes;
  }

  private growMemberCache(): void {
    const places = 4 * this.members.length;
    this.members = new Array<Member | null>(places).fill(null);
    this.memberBytes = new Int32Array(places);
  }
}
