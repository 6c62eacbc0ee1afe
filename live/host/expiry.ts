/** Lists the dates at which a node's signed documents expire. */
import { certificateOf } from '../../core/membership/affiliation.ts';
import type { Node } from '../../core/node/node-state.ts';

export const DAY_MS = 24 * 3_600_000;
/** The log and `node status` warn about a document that expires within this many days. */
export const WARN_DAYS = 60;

export interface Expiry {
  /** The document, e.g. `the admission`. */
  readonly what: string;
  readonly untilMs: number;
  readonly remedy: string;
}

export function expiriesOf(node: Node): Expiry[] {
  const certificate = certificateOf(node);
  if (certificate === null) return [];
  const remedy = 'the operators must renew it';
  return [{ what: 'the admission', untilMs: certificate.untilWallUs / 1_000, remedy }];
}

export function daysLeft({ untilMs }: Expiry, nowMs = Date.now()): number {
  return Math.floor((untilMs - nowMs) / DAY_MS);
}
