/** Lists the dates at which a node's signed documents expire. */
import type { Ids } from '../../core/kernel/peers.ts';
import { certificateOf } from '../../core/membership/affiliation.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import { attestationsInForce, currentAuditOf } from '../../core/trust/ruled-levels.ts';
import { attestedLevelOf } from '../../core/trust/standing-log.ts';
import { PEER } from '../../core/trust/attestation.ts';

export const DAY_MS = 24 * 3_600_000;
/** Days of warning before expiry, for a document without a start date. Others get a warning from half their lifetime. */
export const WARN_DAYS = 60;
const RENEW = 'the operators renew it with `watershed cluster sign`';

export interface Expiry {
  /** The document, e.g. `the admission`. */
  readonly what: string;
  readonly untilMs: number;
  readonly remedy: string;
  readonly warnDays?: number;
}

type Validity = Pick<Certificate, 'fromWallUs' | 'untilWallUs'>;
type Signed = Pick<NodeConfig, 'genesis' | 'certificate' | 'attestations' | 'peerings' | 'vouches'>;

export function expiriesOf(
  { genesis, certificate, attestations, peerings, vouches }: Signed,
  ids: Pick<Ids, 'idOf'>,
): Expiry[] {
  const latest = new Map<string, Expiry>();
  const add = (what: string, { fromWallUs, untilWallUs }: Validity, remedy = RENEW): void => {
    const untilMs = Math.floor(untilWallUs / 1_000);
    const halfDays = Math.floor((untilWallUs - fromWallUs) / 2_000 / DAY_MS);
    const warnDays = fromWallUs === 0 ? WARN_DAYS : Math.max(1, halfDays);
    if (untilMs > (latest.get(what)?.untilMs ?? 0)) latest.set(what, { what, untilMs, remedy, warnDays });
  };
  if (certificate !== null) add('the admission', certificate);
  for (const attestation of attestations)
    add('the trust attestation', attestation, `${RENEW} or \`watershed trust renew\``);
  for (const { peering, revocation } of peerings) {
    const { left, right, untilWallUs } = peering;
    // Do not warn about a peering that was revoked or expired long ago.
    if (revocation !== null || untilWallUs / 1_000 < Date.now() - WARN_DAYS * DAY_MS) continue;
    const partner = left.cluster === genesis.cluster ? right : left;
    add(`the peering with ${partner.cluster}`, peering, `${RENEW} in both clusters`);
  }
  for (const vouch of vouches) {
    // A vouch that was withdrawn or left to expire needs no remedy.
    const isWithdrawn = vouches.some(({ subject, level }) => subject === vouch.subject && level === 0);
    if (isWithdrawn || vouch.untilWallUs / 1_000 < Date.now()) continue;
    const what = `the vouch for node ${ids.idOf(vouch.subject).slice(0, 12)}`;
    add(what, vouch, 'renew it with `watershed trust vouch`');
  }
  return [...latest.values()];
}

export function expiriesOfNode(node: Node): Expiry[] {
  const { genesis, peerings, vouches } = node.config;
  // Only the attestations and rulings that determine the node's trust level matter.
  // Audits are left out here, because their expiry has another remedy.
  const ruled = node.config.ruled?.get(node.self);
  const unaudited = { ...node.config, ruled: new Map(ruled && [[node.self, { ...ruled, audits: [] }]]) };
  const inForce = attestationsInForce(unaudited, node.self, node.config.attestations);
  const { level } = attestedLevelOf(inForce, Date.now() * 1_000);
  const attestations = inForce.filter((one) => one.level >= Math.max(level, PEER));
  const expiries = expiriesOf(
    { genesis, attestations, peerings, vouches, certificate: certificateOf(node) },
    node.pure,
  );
  const audit = currentAuditOf(ruled, Date.now() * 1_000);
  if (audit === null) return expiries;
  const remedy = 'an auditor renews it with `watershed trust audit`';
  return [...expiries, { what: 'the audit', untilMs: Math.floor(audit.untilWallUs / 1_000), remedy }];
}

export function daysLeft({ untilMs }: Expiry): number {
  return Math.floor((untilMs - Date.now()) / DAY_MS);
}

interface ExpiryProblem {
  readonly severity: 'error' | 'warning';
  readonly area: 'expiry';
  readonly message: string;
  readonly remedy: string;
}

/** Reports the deadlines that are near or past. */
export function* checkExpiries({ expiries }: { expiries: readonly Expiry[] }): Generator<ExpiryProblem> {
  for (const expiry of expiries) {
    const days = daysLeft(expiry);
    if (days >= (expiry.warnDays ?? WARN_DAYS)) continue;
    const date = new Date(expiry.untilMs).toISOString().slice(0, 10);
    const when = days < 0 ? `expired on ${date}` : `expires on ${date}, in ${days} ${days === 1 ? 'day' : 'days'}`;
    yield {
      severity: days < 0 ? 'error' : 'warning',
      area: 'expiry',
      message: `${sentenceCase(expiry.what)} ${when}.`,
      remedy: `${sentenceCase(expiry.remedy)}.`,
    };
  }
}

function sentenceCase(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
