import { integer, optional, peer, record, upTo, type Of } from '../kernel/shape.ts';
import { address, certificateShape } from '../schema/admission-documents.ts';
import { NODE_TYPES, type Manifest, type NodeType } from '../schema/manifest.ts';

/** The member states. Between two updates with the same incarnation, the later state in this list wins. */
export const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
export const ALIVE = 0;
export const SUSPECT = 1;
export const DEAD = 2;
export const LEFT = 3;

/** An update about one member, as sent in gossip and table syncs (R5.2-2). */
export const memberShape = record({
  peer,
  /** Only the member itself raises this number, to refute wrong updates about it. */
  incarnation: integer,
  state: upTo(MEMBER_STATES.length - 1),
  /** A bit mask of the member's node types. */
  types: upTo(31),
  address,
  /** The node that reported the member as suspect or dead. */
  from: optional(peer),
  /** Included if the receiver may not know the certificate yet. */
  certificate: optional(certificateShape),
});
export type Member = Readonly<Of<typeof memberShape>>;

/** Returns a manifest's node types as a bit mask. Types that this version does not know are ignored. */
export function typesOf(manifest: Pick<Manifest, 'types'>): number {
  let types = 0;
  for (let i = 0; i < NODE_TYPES.length; i++) if (manifest.types.includes(NODE_TYPES[i])) types |= 1 << i;
  return types;
}

export function bitOfType(type: NodeType): number {
  return 1 << NODE_TYPES.indexOf(type);
}

/** Returns true if the left update overrides the right one, regardless of the order in which they arrived. */
export function isNewer(
  leftIncarnation: number,
  leftState: number,
  rightIncarnation: number,
  rightState: number,
): boolean {
  if (leftIncarnation !== rightIncarnation) return leftIncarnation > rightIncarnation;
  return leftState > rightState;
}

/** Returns true for alive and suspect. A suspect remains a member until its suspicion times out. */
export function isLiveState(state: number): boolean {
  return state <= SUSPECT;
}

export function roughSizeBytes({ address, from, certificate }: Member): number {
  const sizeBytes = 45 + address.length + (from === null ? 0 : 33);
  return sizeBytes + (certificate === null ? 0 : 120 + 130 * certificate.signatures.length);
}
