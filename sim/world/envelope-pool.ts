import { copyEnvelope, Envelope, type AnyEnvelope } from '../../core/kernel/envelope.ts';

const REUSED_SLOTS = 1 << 14;

/**
 * A pool of in-flight envelopes, addressed by slot. Low slots are preferred and reused. High slots are freed on
 * release, because they are needed only for bursts, such as a million nodes booting.
 */
export class EnvelopePool {
  private readonly envelopes: (Envelope | null)[] = [];
  private readonly causes: number[] = [];
  private readonly free: number[] = [];
  private readonly freeBeyond: number[] = [];

  at(slot: number): Envelope {
    return this.envelopes[slot]!;
  }

  /** Returns the event that sent the envelope. */
  causeOf(slot: number): number {
    return this.causes[slot];
  }

  /** Stores a copy of an envelope and returns its slot. */
  take(envelope: Envelope, cause: number): number {
    const slot = this.free.length > 0 ? this.free.pop()! : this.takeRare();
    copyEnvelope(envelope, this.envelopes[slot]!);
    this.causes[slot] = cause;
    return slot;
  }

  private takeRare(): number {
    const slot = this.freeBeyond.pop() ?? this.envelopes.push(null) - 1;
    this.envelopes[slot] = new Envelope();
    return slot;
  }

  forEachTaken(visit: (slot: number) => void): void {
    const free = new Set(this.free);
    for (let slot = 0; slot < this.envelopes.length; slot++)
      if (this.envelopes[slot] !== null && !free.has(slot)) visit(slot);
  }

  clone(): EnvelopePool {
    const copy = new EnvelopePool();
    for (const envelope of this.envelopes)
      copy.envelopes.push(envelope === null ? null : copyEnvelope(envelope, new Envelope()));
    for (const cause of this.causes) copy.causes.push(cause);
    for (const slot of this.free) copy.free.push(slot);
    for (const slot of this.freeBeyond) copy.freeBeyond.push(slot);
    return copy;
  }

  release(slot: number): void {
    if (slot < REUSED_SLOTS) {
      const envelope: AnyEnvelope = this.envelopes[slot]!;
      envelope.body = null;
      this.free.push(slot);
    } else {
      this.envelopes[slot] = null;
      this.freeBeyond.push(slot);
    }
  }
}
