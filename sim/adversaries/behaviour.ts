import type { Peer, Pure } from '../../core/kernel/peers.ts';
import type { Kind, BodyFor } from '../../core/kernel/payload.ts';
import type { Manifest, ManifestVersion } from '../../core/schema/manifest.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import type { Envelope, Header } from '../../core/kernel/envelope.ts';
import type { RandomChoices } from './alterations.ts';

/**
 * A malicious role. It sits between an honest core and the network, and sees only envelopes. `Adversary` runs one role
 * on one node, and each other file in this folder implements a role or a part of one.
 *
 * A role may change an envelope's fields or replace its body. It must never mutate a body, and a new body must be valid
 * for the codec. All randomness comes from the `AdversaryContext`, and all state lives in the role's own fields.
 *
 * To add a role, write a class, add its name to `MALICIOUS_ROLES`, and add a case in adversary.ts.
 */
export interface MaliciousBehaviour {
  /** Interval between calls of `onTick` in µs. 0 means never. */
  readonly tickUs: number;
  /** Called for each envelope that the node sends, except to its devices. Return false to drop it. */
  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean;
  /** Called for each envelope sent to the node. Return false to drop it. */
  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean;
  onTick(scene: AdversaryContext): void;
}

/** The world's interface to a filter between a node and the network. */
export interface NetworkFilter {
  /** Interval between calls of `tick` in µs. 0 means never. */
  readonly tickUs: number;
  /** Both methods may modify the envelope, and return false to drop it. */
  letsOut(envelope: Envelope): boolean;
  letsIn(envelope: Envelope): boolean;
  tick(): void;
}

/** Everything that a malicious role can see and do in the world. */
export interface AdversaryContext {
  readonly self: Peer;
  /** From the scenario: the share of opportunities in which the role misbehaves, and the region that it claims. */
  readonly sharePpm: number;
  readonly region: string;
  /** The node's true region, and the genesis document of the cluster that it belongs to or wants to join. */
  readonly ownRegion: string;
  readonly genesis: Genesis;
  /** The other nodes of the cluster in scenario order, and the cluster's index nodes. */
  readonly neighbours: readonly Peer[];
  readonly indexNodes: readonly Peer[];
  /** Some nodes that are not members of the cluster. */
  readonly strangers: readonly Peer[];
  readonly models: readonly string[];
  /** Simulated time in whole seconds, for random choices that should vary over time. */
  readonly second: number;
  /** The true wall clock time, for dating documents. */
  readonly wallUs: number;
  readonly pure: Pure;
  addressOf(peer: Peer): string;
  /** Returns true for a node, and false for a person or a device. */
  isNode(peer: Peer): boolean;
  typesOf(node: Peer): readonly string[];
  /** Returns a stable key for a peer, to pass to `draw`. */
  keyOf(peer: Peer): number;
  /** Returns 32 random bits that depend only on the node, its role and the arguments. */
  draw(first: number, second: number, third?: number): number;
  /** Returns true with the probability `sharePpm`, and always the same result for the same arguments. */
  isInShare(first: number, second: number): boolean;
  sign(hash: string): string;
  /** Signs with an operator's key. Only the role `key-thief` has such keys. */
  signWithStolenKey(operator: Peer, hash: string): string;
  /** Returns the hash that a manifest's signature covers. */
  hashOf(manifest: Manifest, version: ManifestVersion): string;
  /** Sends an envelope now. If `from` is another node, the receiver rejects the envelope as forged. */
  send<K extends Kind>(
    envelope: Omit<Header, 'sizeBytes'> & { readonly kind: K; readonly body: BodyFor<K> },
  ): void;
  /** Counts one malicious action. */
  touch(): void;
}

/** Returns a sequence of random choices that depends only on the arguments. */
export function randomChoicesOf(scene: AdversaryContext, occasion: number): RandomChoices {
  let draws = 0;
  return {
    draw: (most) => scene.draw(occasion, 1, ++draws) % (most + 1),
    peers: [scene.self, ...scene.neighbours.slice(0, 2), ...scene.genesis.operators],
  };
}

/** The boot number in the request id of the messages that `MessageNoise` sends. No real node boots this often. */
export const NOISE_BOOT = 2 ** 20;
