/** Reads the operators' measures that are in force against the caller's account. */
import { GatewayRefused, type GatewayCalls } from './gateway-calls.ts';

const PATIENCE_MS = 5_000;

interface Stated {
  /** The operator's own words. */
  readonly reason: string;
  readonly wallUs: number;
}

interface Notice extends Stated {
  readonly id: string;
  /** Null for all pods of the account. */
  readonly number: number | null;
  /** Nothing is erased before this time. */
  readonly earliestWallUs: number;
  /** True once operators have also signed the order. */
  readonly isOrdered: boolean;
}

/** The response of `GET /v1/account/standing`. */
export interface AccountStanding {
  readonly isClosed: boolean;
  readonly locks: readonly Stated[];
  readonly blocks: readonly (Stated & { readonly number: number })[];
  readonly notices: readonly Notice[];
}

/** Returns null if the gateway runs release 0.4.0 or earlier. Rejects with GatewayRefused. */
export async function readStanding(calls: GatewayCalls): Promise<AccountStanding | null> {
  try {
    const answer = await calls.ask({ method: 'GET', path: '/v1/account/standing', patienceMs: PATIENCE_MS });
    return JSON.parse(Buffer.from(answer).toString('utf8')) as AccountStanding;
  } catch (error) {
    if (error instanceof GatewayRefused && error.code === 'NOT_FOUND') return null;
    throw error;
  }
}
