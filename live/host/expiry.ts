/** Lists the dates at which a node's signed documents expire. */
import { certificateOf } from '../../core/membership/affiliation.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { NodeConfig } from '../../core/schema/config.ts';

export const DAY_MS = 24 * 3_600_000;
/** The log and `node status` warn about a document that expires within this many days. */
export const WARN_DAYS = 60;
const RENEW = 'the operators renew it with `watershed cluster sign`';

export interface Expiry {
  /** The document, e.g. `the admission`. */
  readonly what: string;
  readonly untilMs: number;
  readonly remedy: string;
  /** Defaults to WARN_DAYS. */
  readonly warnDays?: number;
}

type Signed = Pick<NodeConfig, 'genesis' | 'certificate' | 'attestations' | 'peerings'>;

export function expiriesOf({ genesis, certificate, attestations, peerings }: Signed): Expiry[] {
  const latest = new Map<string, Expiry>();
  const add = (what: string, untilWallUs: number, remedy = RENEW): void => {
    const untilMs = Math.floor(untilWallUs / 1_000);
    if (untilMs > (latest.get(what)?.untilMs ?? 0)) latest.set(what, { what, untilMs, remedy });
  };
  if (certificate !== null) add('the admission', certificate.untilWallUs);
  for (const { untilWallUs } of attestations) add('the trust attestation', untilWallUs);
  for (const { peering, revocation } of peerings) {
    const { left, right, untilWallUs } = peering;
    // A peering that ended long ago was meant to end.
    if (revocation !== null || untilWallUs / 1_000 < Date.now() - WARN_DAYS * DAY_MS) continue;
    const partner = left.cluster === genesis.cluster ? right : left;
    add(`the peering with ${partner.cluster}`, untilWallUs, `${RENEW} in both clusters`);
  }
  return [...latest.values()];
}

export function expiriesOfNode(node: Node): Expiry[] {
  const { genesis, attestations, peerings } = node.config;
  return expiriesOf({ genesis, attestations, peerings, certificate: certificateOf(node) });
}

export function daysLeft({ untilMs }: Expiry): number {
  return Math.floor((untilMs - Date.now()) / DAY_MS);
}
