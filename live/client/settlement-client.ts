/** Reads the debts between a cluster and its neighbours from its bridges, and submits payments (R2-9). */
import type { Remittance } from '../../core/economy/ledger/settlement-documents.ts';
import { REMITTANCE, REMITTANCE_RESULT } from '../../core/economy/settlement/remittances.ts';
import { KEPT_STATEMENTS } from '../../core/economy/settlement/unsettled.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import { explain } from '../../core/wording/reason.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import type { SettlementReport } from '../http/economy/settlement-report.ts';
import { Caller, CallFailed, rethrowAsCallFailed } from './caller.ts';
import { GatewayCalls } from './gateway-calls.ts';

const PATIENCE_MS = 5_000;

/** A payment between two clusters, or its reversal. */
export interface Transfer {
  /** The other cluster. */
  readonly cluster: string;
  /** Positive if received, negative if paid. */
  readonly micros: number;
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
  query = '',
): Promise<SettlementsResponse> {
  const call = { method: 'GET', path: `/v1/settlements${query}`, patienceMs: PATIENCE_MS } as const;
  const answer = await new GatewayCalls(identity, bridges).ask(call).catch(rethrowAsCallFailed);
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}

/** Adds the entries, in order of time. Each statement needs a request of its own, which bounds the responses. */
export async function readSettlementsWithEntries(
  bridges: readonly string[],
  identity: Identity,
): Promise<SettlementsResponse> {
  const report = await readSettlements(bridges, identity, '?entries=0');
  const numbers = report.settlements.flatMap(({ statements }) =>
    statements.slice(-KEPT_STATEMENTS).map(({ number }) => number),
  );
  const parts = [...report.settlements];
  for (const number of new Set(numbers))
    parts.push(...(await readSettlements(bridges, identity, `?entries=${number}`)).settlements);
  const settlements = report.settlements.map((account) => {
    const entries = parts
      .filter(({ cluster, currency }) => cluster === account.cluster && currency === account.currency)
      .flatMap((part) => part.entries!)
      .filter(({ statement }) => (statement ?? 0) <= account.statements.length);
    return {
      ...account,
      entries: entries.sort((one, other) => compareTexts(one.time ?? '', other.time ?? '')),
    };
  });
  return { ...report, settlements };
}

export function transfersOf({ cluster, isLeft, payments }: SettlementReport): Transfer[] {
  return payments.map(({ isToLeft, isReversal, micros, wallUs, reference }) => ({
    cluster,
    micros: (isToLeft === isLeft) === isReversal ? -micros : micros,
    wallUs,
    reference: isReversal ? `reversal ${reference}`.trimEnd() : reference,
  }));
}

export interface Transfers {
  readonly transfers: Transfer[];
  /** Why some transfers may be missing, or null. */
  readonly incomplete: string | null;
}

/** Returns the transfers in one currency, because a ledger has only one. Rejects with CallFailed. */
export async function readTransfers(
  bridges: readonly string[],
  identity: Identity,
  currency: string,
): Promise<Transfers> {
  if (bridges.length === 0) return { transfers: [], incomplete: null };
  const { settlements, incomplete } = await readSettlements(bridges, identity);
  return {
    transfers: settlements.filter((one) => one.currency === currency).flatMap(transfersOf),
    incomplete,
  };
}

/** Resolves once the first bridge that answers has stored the remittance. Rejects with CallFailed. */
export async function submitRemittance(
  bridges: readonly string[],
  identity: Identity,
  ids: LiveIds,
  remittance: Remittance,
): Promise<void> {
  const caller = await openFirst(bridges, identity, ids);
  try {
    const { fault } = await caller.ask(REMITTANCE, remittance, REMITTANCE_RESULT);
    if (fault !== '') throw new CallFailed(`${caller.card.name} rejected the payment: ${explain(fault)}`);
  } finally {
    caller.close();
  }
}

async function openFirst(
  [first, ...others]: readonly string[],
  identity: Identity,
  ids: LiveIds,
): Promise<Caller> {
  try {
    return await Caller.open(first!, identity, ids);
  } catch (error) {
    if (!(error instanceof CallFailed) || others.length === 0) throw error;
    return openFirst(others, identity, ids);
  }
}
