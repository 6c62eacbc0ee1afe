import { measureVarint } from '../../core/kernel/bytes.ts';
import { memberShape, type Member } from '../../core/membership/member.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { record, type Shape } from '../../core/kernel/shape.ts';
import { sizeOfHead } from '../../core/node/codec.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { measureOf, type Measure } from './measures.ts';

const PLACES = 1 << 10;
/** At most. */
const MEMBER_PLACES = 1 << 14;

/** By kind, where its body lists members: in which field, and what the other fields take. */
const WITH_MEMBERS = Array.from(KINDS, (entry) => (entry === undefined ? null : splitMembers(entry.body)));

function splitMembers(body: Shape): { readonly field: string; readonly measureRest: Measure } | null {
  if (body.tag !== 'record') return null;
  const at = body.shapes.findIndex((shape) => shape.tag === 'list' && shape.item === memberShape);
  if (at < 0) return null;
  const rest = body.names.map((name, i) => [name, body.shapes[i]] as const).toSpliced(at, 1);
  return { field: body.names[at], measureRest: measureOf(record(Object.fromEntries(rest))) };
}

const measureMember = measureOf(memberShape);

/** By kind, once one of it has been sent. */
const MEASURES = KINDS.map((): Measure | null => null);

function sizeOfBody(kind: number, body: unknown): number {
  return (MEASURES[kind] ??= measureOf(KINDS[kind]!.body))(body);
}

/** What `sizeOfEnvelope` says, sooner. */
export function measureEnvelope(envelope: Envelope): number {
  return sizeOfHead(envelope) + sizeOfBody(envelope.kind, envelope.body);
}

/** The bytes of bodies. Those that were sent last are known: most nodes say the same over and over, and many say what others say. */
export class BodySizes {
  /** By place, which machines share: the body that one of them sent last, under what kind, and its bytes. */
  private readonly bodies = new Array<unknown>(PLACES).fill(null);
  private readonly kinds = new Int32Array(PLACES);
  private readonly bytes = new Int32Array(PLACES);
  /** By place, which peers share: what was last said of one of them with its admission, and its bytes. */
  private members: (Member | null)[] = [null];
  private memberBytes = new Int32Array(1);

  /** @param sender its number, any way of telling machines apart */
  of(sender: number, { kind, body }: Envelope): number {
    const place = sender & (PLACES - 1);
    if (this.bodies[place] === body && this.kinds[place] === kind) return this.bytes[place];
    this.bodies[place] = body;
    this.kinds[place] = kind;
    return (this.bytes[place] = this.measure(kind, body));
  }

  /** What a checkpoint has of it: what is not known is worked out again. */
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

  /** Of a newcomer all say the same, in one value: that is kept. */
  private sizeOfMember(member: Member, place: number): number {
    const sizeBytes = measureMember(member);
    if (member.certificate === null) return sizeBytes;
    // Small worlds need few places, and there are thousands of such worlds.
    if (member.peer >= this.members.length && this.members.length < MEMBER_PLACES) this.makePlaces();
    else {
      this.members[place] = member;
      this.memberBytes[place] = sizeBytes;
    }
    return sizeBytes;
  }

  /** What was known is worked out again. */
  private makePlaces(): void {
    const places = 4 * this.members.length;
    this.members = new Array<Member | null>(places).fill(null);
    this.memberBytes = new Int32Array(places);
  }
}
