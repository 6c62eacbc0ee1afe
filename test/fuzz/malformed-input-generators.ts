import fc from 'fast-check';
import { createRandom, drawBelow, type RandomState } from '../../core/kernel/rng.ts';
import { MAX_ENVELOPE_BYTES, Encoder } from '../../core/node/codec.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { ALL_KINDS, envelopesOfKind, type Pool } from '../support/arbitraries.ts';
import type { TestPeers } from '../support/test-peers.ts';
import { PROTOCOL } from '../../core/node/version.ts';

/** Number of sample envelopes per message kind. */
const SAMPLES_OF_A_KIND = 60;
const MAX_CHANCE_BYTES = 300;

/** Generates network input: random bytes, valid messages, recorded messages and corrupted messages. */
export class MalformedInputs {
  private readonly random: RandomState;
  private readonly sound: readonly Uint8Array[];
  private readonly sent: readonly Uint8Array[];
  private readonly oversized = new Uint8Array(MAX_ENVELOPE_BYTES + 1);

  /** `sent` is recorded traffic between nodes. */
  constructor(seed: number, cast: TestPeers, pool: Pool, sent: readonly Envelope[]) {
    const encoder = new Encoder(cast);
    this.random = createRandom([seed, 2, 3, 4]);
    const samples = ALL_KINDS.flatMap((entry) =>
      fc.sample(envelopesOfKind(entry, pool), { seed: seed + entry.kind, numRuns: SAMPLES_OF_A_KIND }),
    );
    // Messages that claim to come from a device are always rejected, so keep only a few.
    this.sound = samples
      .filter(({ from, origin }, i) => (from >= 0 && origin >= 0) || i % 8 === 0)
      .map((envelope) => encoder.envelope(envelope));
    this.sent = sent.map((envelope) => encoder.envelope(envelope));
    this.oversized.set(this.sound[0]);
  }

  next(): Uint8Array {
    const draw = this.below(100);
    if (draw < 8) return this.chance(this.below(MAX_CHANCE_BYTES));
    if (draw < 16) return this.headedChance();
    if (draw < 40) return this.original();
    if (draw < 43) return this.original().with(1, (PROTOCOL + 1 + this.below(255)) % 256);
    if (draw === 43 && this.below(20) === 0) return this.oversized;
    let bytes = this.original();
    for (let faults = 1 + this.below(3); faults > 0 && bytes.length > 0; faults--) bytes = this.damage(bytes);
    return bytes;
  }

  below(bound: number): number {
    return drawBelow(this.random, bound);
  }

  private original(): Uint8Array {
    const source = this.below(3) === 0 ? this.sent : this.sound;
    return source[this.below(source.length)];
  }

  private chance(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.below(256));
  }

  /** Returns a valid header followed by random bytes. */
  private headedChance(): Uint8Array {
    const { kind } = ALL_KINDS[this.below(ALL_KINDS.length)];
    const written = kind < 128 ? [kind] : [(kind % 128) | 128, Math.floor(kind / 128)];
    return Uint8Array.of(0x57, PROTOCOL, ...written, ...this.chance(this.below(MAX_CHANCE_BYTES)));
  }

  private damage(bytes: Uint8Array): Uint8Array {
    const at = this.below(bytes.length);
    switch (this.below(8)) {
      case 0:
        return bytes.with(at, this.below(256));
      case 1:
        return bytes.with(at, bytes[at] ^ (1 << this.below(8)));
      case 2:
        return bytes.slice(0, at);
      case 3:
        return joined(bytes, this.chance(1 + this.below(40)));
      case 4:
        return joined(bytes.subarray(0, at), bytes.subarray(at + 1 + this.below(4)));
      case 5:
        return joined(bytes.subarray(0, at), this.chance(1 + this.below(4)), bytes.subarray(at));
      case 6: {
        // Insert a huge varint, which may replace a length.
        const digits = Array.from({ length: 1 + this.below(8) }, () => 255);
        return joined(bytes.subarray(0, at), digits, [1], bytes.subarray(at + 1));
      }
      default: {
        const other = this.original();
        return joined(bytes.subarray(0, at), other.subarray(this.below(other.length)));
      }
    }
  }
}

/** Concatenates without spreading bytes, because the largest samples exceed the argument limit. */
function joined(...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts.map((part) => Uint8Array.from(part))));
}
