/** Reads the debts and payments between a cluster and its neighbours from its bridges (R2-9). */
import type { Identity } from '../base/identity.ts';
import type { SettlementReport } from '../http/economy/settlements-http.ts';
import { rethrowAsCallFailed } from './caller.ts';
import { GatewayCalls } from './gateway-calls.ts';

const PATIENCE_MS = 5_000;

/** The total paid on one statement. */
export interface Transfer {
  /** The other cluster. */
  readonly cluster: string;
  readonly statement: number;
  /** Positive if received, negative if paid. */
  readonly micros: number;
  /** The date and reference of the last instalment. Bridges do not store those of earlier instalments. */
  readonly wallUs: number;
  readonly reference: string;
}

interface SettlementsResponse {
  readonly wallMs: number;
  readonly settlements: readonly SettlementReport[];
  /** Why the bridge may lack records of usage, or null. */
  readonly incomplete: string | null;
}

/** Asks the first bridge that answers. Rejects with CallFailed. */
export async function readSettlements(
  bridges: readonly string[],
  identity: Identity,
): Promise<SettlementsResponse> {
  const call = { method: 'GET', path: '/v1/settlements', patienceMs: PATIENCE_MS } as const;
  const answer = await new GatewayCalls(identity, bridges).ask(call).catch(rethrowAsCallFailed);
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}

export function transfersOf({ cluster, statements }: SettlementReport): Transfer[] {
  return statements.flatMap(({ number, givenMicros, takenMicros, paidMicros, lastPaid }) => {
    const micros = Math.sign(givenMicros - takenMicros) * paidMicros;
    return lastPaid === null || paidMicros === 0 ? [] : [{ cluster, statement: number, micros, ...lastPaid }];
  });
}

/** Returns the transfers in one currency, because a ledger has only one. Rejects with CallFailed. */
export async function readTransfers(
  bridges: readonly string[],
  identity: Identity,
  currency: string,
): Promise<Transfer[]> {
  if (bridges.length === 0) return [];
  const { settlements } = await readSettlements(bridges, identity);
  return settlements.filter((one) => one.currency === currency).flatMap(transfersOf);
}
