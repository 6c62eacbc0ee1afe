import { createDocumentNamer } from '../kernel/document-names.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import { integer, peer, record, text, upTo, type Of } from '../kernel/shape.ts';
import { HOUR_US } from '../kernel/time.ts';
import type { NodeConfig, Ruled } from '../schema/config.ts';
import { name } from '../schema/manifest.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { EXPERIMENTAL, VERIFIED } from '../trust/attestation.ts';
import { isAttestor, type Attestors } from '../trust/authority.ts';
import { genesisHash } from '../trust/genesis.ts';
import { because, type Reason } from '../wording/reason.ts';

/** The longest time for which a ruling, or a vouch made at run time, may grant a trust level. */
export const MAX_GRANT_US = 366 * 24 * HOUR_US;

const terms = {
  /** The hash of the cluster's genesis record. */
  genesis: text(128),
  subject: peer,
  issuer: peer,
  /** The time of signing. The latest ruling on a node applies. */
  wallUs: integer,
  /** The trust level that is granted until `untilWallUs`. */
  level: upTo(VERIFIED),
  untilWallUs: integer,
  /** The highest trust level that the node may have from any source. This ceiling does not expire. */
  ceiling: upTo(VERIFIED),
  /** The organisation that runs the node, as in an attestation. */
  runBy: name,
};
const termsShape = record(terms);
export type RulingTerms = Readonly<Of<typeof termsShape>>;
export const rulingShape = record({ ...terms, signature: text(256) });
/** An attestor's signed statement that promotes, demotes or revokes a running node (R8.1-5). */
export type Ruling = Readonly<Of<typeof rulingShape>>;

const nameOf = createDocumentNamer({ ruling: termsShape });

export function hashRuling(pure: Pure, ruling: RulingTerms): string {
  return nameOf(pure, 'ruling', ruling);
}

export function findRulingFault(
  pure: Pure,
  config: NodeConfig,
  wallUs: number,
  ruling: Ruling,
): Reason | null {
  const { issuer, level, ceiling } = ruling;
  if (!isAttestor(config, issuer)) return because('ruling-signer');
  if (ruling.genesis !== genesisHash(pure, config.genesis)) return because('ruling-other-cluster');
  if (ruling.subject < 0) return because('ruling-subject');
  if (level < EXPERIMENTAL || level > ceiling) return because('ruling-level');
  // A future-dated ruling would override every other ruling until its date.
  if (ruling.wallUs > wallUs + WALL_SKEW_BOUND_US) return because('dated-in-future');
  if (ruling.untilWallUs > ruling.wallUs + MAX_GRANT_US) return because('ruling-too-long');
  return pure.verify(issuer, hashRuling(pure, ruling), ruling.signature)
    ? null
    : because('invalid-signature');
}

/** Returns true if ruling `one` overrides `other`: the later ruling wins, and then the stricter. */
export function outranks(one: Ruling, other: Ruling): boolean {
  if (one.wallUs !== other.wallUs) return one.wallUs > other.wallUs;
  if (one.ceiling !== other.ceiling) return one.ceiling < other.ceiling;
  return one.signature < other.signature;
}

/**
 * Returns the effect of the rulings on one node. The latest ruling of a current attestor applies. A later ruling of a
 * former attestor grants nothing, but its ceiling stays, so that removing an attestor never restores a revoked node.
 */
export function resolveRulings(config: Attestors, subject: Peer, all: readonly Ruling[]): Ruled {
  let latest: Ruling | null = null;
  for (const one of all)
    if (isAttestor(config, one.issuer) && (latest === null || outranks(one, latest))) latest = one;
  let ceiling = latest?.ceiling ?? VERIFIED;
  for (const one of all)
    if (latest === null || outranks(one, latest)) ceiling = Math.min(ceiling, one.ceiling);
  if (latest === null) return { ceiling, grant: null };
  const { level, issuer, untilWallUs, runBy, signature } = latest;
  return { ceiling, grant: { subject, level, issuer, fromWallUs: 0, untilWallUs, runBy, signature } };
}
