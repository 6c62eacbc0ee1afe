import { COMMUNITY, EXPERIMENTAL, PEER, VERIFIED } from './attestation.ts';

/** The minimum trust level for each operation (R8.1-2). */
export const OPERATIONS = {
  join: EXPERIMENTAL,
  gossip: EXPERIMENTAL,
  'serve-test': EXPERIMENTAL,
  /** Forwarding a test request, as a gateway or bridge. */
  'bring-test': EXPERIMENTAL,
  /** Rate-limited at the peer level; see `isRateLimited`. */
  'serve-public': PEER,
  'hold-sealed-replica': PEER,
  'seed-model': PEER,
  /** The owner's consent is also required. */
  'process-personal': COMMUNITY,
  /** Forwarding any other request, as a gateway or bridge. */
  'bring-request': COMMUNITY,
  vouch: COMMUNITY,
  vote: COMMUNITY,
  'hold-primary': VERIFIED,
  council: VERIFIED,
} as const;
export type Operation = keyof typeof OPERATIONS;

export function isPermitted(level: number, operation: Operation): boolean {
  return level >= OPERATIONS[operation];
}

/** Returns the operation needed to serve a request with this minimum trust level. */
export function servingOperation(minTrust: number): Operation {
  if (minTrust <= EXPERIMENTAL) return 'serve-test';
  return minTrust === PEER ? 'serve-public' : 'process-personal';
}

/** Returns a request's minimum trust level. A request that reads pods always counts as personal data. */
export function minTrustOf(minTrust: number, hasPods: boolean): number {
  return hasPods ? Math.max(minTrust, COMMUNITY) : minTrust;
}

/** Returns the operation needed to forward a request as a gateway or bridge. */
export function forwardingOperation(minTrust: number): Operation {
  return minTrust <= EXPERIMENTAL ? 'bring-test' : 'bring-request';
}

export function isRateLimited(level: number, operation: Operation): boolean {
  return operation === 'serve-public' && level === PEER;
}
