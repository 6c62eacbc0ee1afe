import { Digest, hexWords } from '../../core/kernel/digest.ts';
import { assert } from '../../core/kernel/assert.ts';
import { rankOfId, type Peer, type Pure } from '../../core/kernel/peers.ts';
import { mixInteger, mixWord } from '../../core/kernel/rng.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import { withDigestCache } from '../../core/kernel/snapshot.ts';
import { Interner } from './interner.ts';
import { keyOfName } from '../engine/seeds.ts';

const RECENT = 1 << 14;

/**
 * Simulated identities and signatures.
 *
 * An id is derived from a name, so it does not depend on the number of peers. Signatures are derived from a root secret
 * that only the simulator knows, so nodes cannot forge them.
 */
export class Identities implements Pure {
  readonly names: string[] = [];
  /** Recomputing an id takes about 0.5 µs, so only recent ones are cached. */
  private readonly makeId = memoizeByPeer((peer) => idOfName(this.names[peer]));
  private readonly keyOfSigner = memoizeByPeer((peer) => keyOfName(this.idOf(peer)));
  private readonly ranks: number[] = [];
  /** Open-addressing table from rank to peer number + 1 (0 is empty), at most half full. A `Map` would be ten times larger. */
  private places = new Int32Array(64);
  /** Maps the world's peer numbers to ranks, so that a node's state hashes the same under any numbering. */
  readonly ranking = withDigestCache((peer) => this.rank(peer));
  readonly alike = new Interner(this.ranking);
  private readonly root: number;

  constructor(root: number) {
    this.root = root;
  }

  add(name: string): Peer {
    const number = this.names.length;
    const rank = rankOfName(name);
    if (2 * number >= this.places.length) this.grow();
    const place = this.slotOf(rank);
    assert(this.places[place] === 0, 'no two names of a world have the same rank');
    this.names.push(name);
    this.ranks.push(rank);
    this.places[place] = number + 1;
    return number;
  }

  find(name: string): Peer | undefined {
    const number = this.numberOf(rankOfName(name));
    return this.names[number] === name ? number : undefined;
  }

  idOf(peer: Peer): string {
    return this.makeId(peer);
  }

  peerOf(id: string): Peer {
    const number = this.numberOf(rankOfId(id));
    assert(number >= 0 && this.idOf(number) === id, 'nobody in the world has this id');
    return number;
  }

  rank(peer: Peer): number {
    return this.ranks[peer];
  }

  hash(bytes: Uint8Array): string {
    return new Digest().bytes(bytes).hex();
  }

  mint(signer: Peer, hash: string): string {
    let word = mixWord(this.root, this.keyOfSigner(signer));
    word = mixWord(word, keyOfName(hash));
    return hexWords(word, mixWord(word, this.root));
  }

  verify(signer: Peer, hash: string, signature: string): boolean {
    return signature === this.mint(signer, hash);
  }

  choose(): number {
    return 0;
  }

  once<T extends object>(shape: Shape<T>, value: T): T {
    return this.alike.once(shape, value);
  }

  /** Returns the peer with this rank, or −1. */
  private numberOf(rank: number): number {
    return this.places[this.slotOf(rank)] - 1;
  }

  /** Returns the table slot that holds this rank, or the empty slot where it belongs. */
  private slotOf(rank: number): number {
    const mask = this.places.length - 1;
    let place = mixInteger(0, rank) & mask;
    while (this.places[place] !== 0 && this.ranks[this.places[place] - 1] !== rank)
      place = (place + 1) & mask;
    return place;
  }

  private grow(): void {
    this.places = new Int32Array(2 * this.places.length);
    for (let number = 0; number < this.names.length; number++)
      this.places[this.slotOf(this.ranks[number])] = number + 1;
  }
}

/** Derives an id of 64 hexadecimal digits from two hashes of a name. */
function idOfName(name: string): string {
  const first = keyOfName(name);
  const second = secondKeyOf(name);
  const parts: string[] = [];
  let word = mixWord(first, name.length);
  for (let i = 0; i < 8; i += 2) {
    const next = mixWord(second + i, word);
    parts.push(hexWords(word, next));
    word = mixWord(first + i, next);
  }
  return parts.join('');
}

/** Equals `rankOfId(idOfName(name))`, but computes only the first two words of the id. */
export function rankOfName(name: string): number {
  const word = mixWord(keyOfName(name), name.length);
  const next = mixWord(secondKeyOf(name), word);
  return (word >>> 0) * 2 ** 20 + (next >>> 12);
}

/** A second hash, because a single 32-bit hash would collide among 100,000 names. */
function secondKeyOf(name: string): number {
  let key = ~name.length;
  for (let i = 0; i < name.length; i++) key = mixWord(key, name.charCodeAt(i));
  return key;
}

/** Memoizes `make` in a direct-mapped cache. The closure hides the cache from code that copies or compares worlds. */
function memoizeByPeer<T>(make: (peer: Peer) => T): (peer: Peer) => T {
  // The cache grows on demand, because fuzzing creates thousands of small worlds.
  const recent: ({ readonly peer: Peer; readonly made: T } | null)[] = [];
  return (peer) => {
    const place = peer & (RECENT - 1);
    while (recent.length <= place) recent.push(null);
    if (recent[place]?.peer !== peer) recent[place] = { peer, made: make(peer) };
    return recent[place].made;
  };
}
