import { createDocumentNamer } from '../kernel/document-names.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import {
  addedField,
  integer,
  peer,
  record,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
} from '../kernel/shape.ts';
import { HOUR_US } from '../kernel/time.ts';
import type { NodeConfig, Ruled } from '../schema/config.ts';
import { name } from '../schema/manifest.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { EXPERIMENTAL, VERIFIED } from '../trust/attestation.ts';
import { isAttestor, isAuditor, type Attestors } from '../trust/authority.ts';
import { genesisHash } from '../trust/genesis.ts';
import { isValidAudit } from '../trust/standing.ts';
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
/**
 * The hashes of an audit's report and of the financial disclosure, and the pledged uptime. A ruling with this field is an
 * auditor's statement that lasts until `untilWallUs`. Its `level`, `ceiling` and `runBy` are ignored.
 */
const audit = addedField(record({ report: text(128), disclosure: text(128), promisedPpm: upTo(1_000_000) }));
const termsFields = record({ ...terms, audit });
export type RulingTerms = WithOptional<Of<typeof termsFields>, 'audit'>;
const termsShape: Shape<RulingTerms> = termsFields;
export const rulingShape: Shape<Ruling> = record({ ...terms, signature: text(256), audit });
/** An attestor's signed statement that promotes, demotes or revokes a running node (R8.1-5), or an audit. */
export type Ruling = RulingTerms & { readonly signature: string };

const nameOf = createDocumentNamer({ ruling: termsShape });

export function hashRuling(pure: Pure, ruling: RulingTerms): string {
  return nameOf(pure, 'ruling', ruling);
}

/** Returns true if the ruling's issuer has the role that the ruling needs. */
export function isAuthorised(config: NodeConfig, ruling: Ruling): boolean {
  return (ruling.audit ? isAuditor : isAttestor)(config, ruling.issuer);
}

/** Returns true if a ruling keeps its node below the highest level. */
export function isDemotion({ audit, ceiling }: Ruling): boolean {
  return !audit && ceiling < VERIFIED;
}

/** Returns true if two rulings on a node replace each other. A key's audit does not replace its other ruling. */
export function isSameSeries(one: Ruling, other: Ruling): boolean {
  return one.issuer === other.issuer && !one.audit === !other.audit;
}

/** `formerIssuers` are keys without a role whose demotions are valid all the same. */
export function findRulingError(
  pure: Pure,
  config: NodeConfig,
  wallUs: number,
  ruling: Ruling,
  formerIssuers: readonly Peer[] = [],
): Reason | null {
  const { issuer, level, ceiling } = ruling;
  const isLost = isDemotion(ruling) && formerIssuers.includes(issuer);
  if (!isLost && !isAuthorised(config, ruling))
    return ruling.audit ? because('audit-signer') : because('ruling-signer');
  if (ruling.audit && issuer === ruling.subject) return because('audit-of-self');
  if (ruling.audit?.report === '' || ruling.audit?.disclosure === '') return because('audit-incomplete');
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
export function resolveRulings(config: Attestors, subject: Peer, rulings: readonly Ruling[]): Ruled {
  const all = rulings.filter((one) => !one.audit);
  let latest: Ruling | null = null;
  for (const one of all)
    if (isAttestor(config, one.issuer) && (latest === null || outranks(one, latest))) latest = one;
  let ceiling = latest?.ceiling ?? VERIFIED;
  for (const one of all)
    if (latest === null || outranks(one, latest)) ceiling = Math.min(ceiling, one.ceiling);
  if (latest === null) return { ceiling, grant: null };
  const { level, issuer, untilWallUs, runBy, signature } = latest;
  return {
    ceiling,
    grant: { subject, level, issuer, fromWallUs: 0, untilWallUs, runBy, signature },
    grantedWallUs: latest.wallUs,
  };
}

/** Returns the audits among these rulings whose pledge and lifetime meet the parameters. Issuers are not checked. */
export function auditsIn(
  rulings: readonly Ruling[],
  rules: Parameters<typeof isValidAudit>[2],
): NonNullable<Ruled['audits']> {
  return rulings
    .flatMap(({ audit: findings, issuer, subject, wallUs, untilWallUs, signature }) =>
      findings ? [{ ...findings, auditor: issuer, subject, fromWallUs: wallUs, untilWallUs, signature }] : [],
    )
    .filter((one) => isValidAudit(one, one.fromWallUs, rules));
}
