/** What a cluster and its neighbours owe and have paid one another, as its bridges tell operators (R2-9). */
import type { Identity } from '../base/identity.ts';
import type { ToldSettlement } from '../http/settlements-http.ts';
import { CallFailed } from './caller.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';

const PATIENCE_MS = 5_000;

/** All that has been paid of one statement. */
export interface Transfer {
  /** The other cluster. */
  readonly cluster: string;
  readonly statement: number;
  /** What came in; below 0: what went out. */
  readonly micros: number;
  /** Date and reference are those of the last part: bridges keep no others. */
  readonly wallUs: number;
  readonly reference: string;
}

/** Asks the first bridge that answers. Rejects with CallFailed. */
export async function readSettlements(
  bridges: readonly string[],
  identity: Identity,
): Promise<{ readonly wallMs: number; readonly settlements: readonly ToldSettlement[] }> {
  const call = { method: 'GET', path: '/v1/settlements', patienceMs: PATIENCE_MS } as const;
  const answer = await new GatewayCalls(identity, bridges).ask(call).catch((error: unknown) => {
    throw error instanceof GatewayRefused ? new CallFailed(error.message) : error;
  });
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}

export function transfersOf({ cluster, statements }: ToldSettlement): Transfer[] {
  return statements.flatMap(({ number, givenMicros, takenMicros, paidMicros, lastPaid }) => {
    const micros = Math.sign(givenMicros - takenMicros) * paidMicros;
    return lastPaid === null || paidMicros === 0 ? [] : [{ cluster, statement: number, micros, ...lastPaid }];
  });
}

/** Those in one currency, which is all that books can hold. Rejects with CallFailed. */
export async function readTransfers(
  bridges: readonly string[],
  identity: Identity,
  currency: string,
): Promise<Transfer[]> {
  if (bridges.length === 0) return [];
  const { settlements } = await readSettlements(bridges, identity);
  return settlements.filter((one) => one.currency === currency).flatMap(transfersOf);
}
