import { createHash, createHmac } from 'node:crypto';
import { rankOfId, type Peer, type Pure } from '../../core/kernel/peers.ts';

/**
 * The identities in a test. A peer's number is its position in the list, and its id is the hash of its name. Tests
 * can therefore renumber the same peers and check that canonical data does not change.
 */
export class TestPeers implements Pure {
  readonly names: string[] = [];
  private readonly ids: string[] = [];
  private readonly numbers = new Map<string, Peer>();

  constructor(names: readonly string[]) {
    for (const name of names) this.add(name, sha256(name));
  }

  peer(name: string): Peer {
    return this.peerOf(sha256(name));
  }

  nameOf(peer: Peer): string {
    return this.names[peer];
  }

  idOf(peer: Peer): string {
    return this.ids[peer];
  }

  /** Assigns the next number to an unknown id, as a live node's driver does. */
  peerOf(id: string): Peer {
    return this.numbers.get(id) ?? this.add(`stranger ${id.slice(0, 8)}`, id);
  }

  /** Removes all peers after the first `count`. Their numbers must no longer be in use. */
  forgetBeyond(count: number): void {
    for (const id of this.ids.splice(count)) this.numbers.delete(id);
    this.names.splice(count);
  }

  rank(peer: Peer): number {
    return rankOfId(this.ids[peer]);
  }

  hash(bytes: Uint8Array): string {
    return sha256(bytes);
  }

  /** Returns a test signature: an HMAC keyed by the signer's id. */
  sign(signer: Peer, hash: string): string {
    return createHmac('sha256', `key of ${this.ids[signer]}`).update(hash).digest('hex');
  }

  /** Alias of `sign`, under the name that the simulator uses. */
  mint(signer: Peer, hash: string): string {
    return this.sign(signer, hash);
  }

  verify(signer: Peer, hash: string, signature: string): boolean {
    return signature === this.sign(signer, hash);
  }

  choose(): number {
    return 0;
  }

  once<T>(_shape: unknown, value: T): T {
    return value;
  }

  private add(name: string, id: string): Peer {
    const number = this.ids.length;
    this.names.push(name);
    this.ids.push(id);
    this.numbers.set(id, number);
    return number;
  }
}

function sha256(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}
