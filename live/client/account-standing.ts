/** Reads the operators' measures that are in force against the caller's account. */
import type { AccountStanding } from '../http/economy/standing-http.ts';
import type { GatewayCalls } from './gateway-calls.ts';

const PATIENCE_MS = 5_000;

export type { AccountStanding };

/** Rejects with GatewayRefused. */
export async function readStanding(calls: GatewayCalls): Promise<AccountStanding> {
  const answer = await calls.ask({ method: 'GET', path: '/v1/account/standing', patienceMs: PATIENCE_MS });
  return JSON.parse(Buffer.from(answer).toString('utf8')) as AccountStanding;
}
