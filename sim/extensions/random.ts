import { drawWord, type RandomState } from '../../core/kernel/rng.ts';
import { EXPONENTIAL_PPM } from '../engine/exponential.ts';
import { createRoots, drawKeyed, keyOfName, valueAtQuantile } from '../engine/seeds.ts';

/** A seeded random stream. It gives the same numbers on every machine. */
export interface Random {
  /** Returns a uniform sample in [0, 1). */
  next(): number;
  /** Returns a uniform integer from 0 to `count` − 1. */
  below(count: number): number;
  /** Returns true with the given probability, from 0 to 1. */
  chance(probability: number): boolean;
  /** Returns an approximately normal sample, within six standard deviations of the mean. */
  normal(mean?: number, deviation?: number): number;
  /** Returns an approximately exponential sample, which is at most 6.3 times the mean. */
  exponential(mean: number): number;
  /** Returns a uniformly chosen item of a list that is not empty. */
  pick<T>(items: readonly T[]): T;
}

abstract class WordStream implements Random {
  /** Returns the next unsigned 32-bit word. */
  protected abstract word(): number;

  next(): number {
    return this.word() / 4294967296;
  }

  below(count: number): number {
    return Math.floor(this.next() * count);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  normal(mean = 0, deviation = 1): number {
    let sum = -6;
    for (let i = 0; i < 12; i++) sum += this.next();
    return mean + deviation * sum;
  }

  exponential(mean: number): number {
    return (mean * valueAtQuantile(EXPONENTIAL_PPM, this.word())) / 1_000_000;
  }

  pick<T>(items: readonly T[]): T {
    if (items.length === 0) throw new RangeError('random.pick needs a list that is not empty');
    return items[this.below(items.length)];
  }
}

/** The stream for one subject, such as a voter and a proposal. Streams with different keys are independent. */
export class KeyedRandom extends WordStream {
  private readonly root: number;
  private readonly first: number;
  private readonly second: number;
  private count = 0;

  constructor(root: number, first: number, second = 0) {
    super();
    this.root = root;
    this.first = first;
    this.second = second;
  }

  protected word(): number {
    return drawKeyed(this.root, this.first, this.second, this.count++);
  }
}

/** Samples from a node's own generator, which is part of the node's state. */
export class NodeRandom extends WordStream {
  private readonly state: RandomState;

  constructor(state: RandomState) {
    super();
    this.state = state;
  }

  protected word(): number {
    return drawWord(this.state);
  }
}

/** Returns the root of the streams for one purpose, such as `voterBehaviours`, in a run with this seed. */
export function randomRoot(seed: number, purpose: string): number {
  return drawKeyed(createRoots(seed).users, keyOfName('extensions'), keyOfName(purpose));
}
