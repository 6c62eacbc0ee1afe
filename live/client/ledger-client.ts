/** Reads a cluster's ledger from its gateways, or from a saved response. */
import type { Transaction } from '../../core/economy/billing/bookkeeping.ts';
import type { Billing } from '../../core/economy/billing/calendar.ts';
import {
  ledgerDocumentShape,
  tariffShape,
  type LedgerDocument,
  type Tariff,
  entriesOf,
} from '../../core/economy/ledger/documents.ts';
import { type Memo, isMemo } from '../../core/economy/ledger/memos.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import { collectRecords, type Records } from '../../core/economy/ledger/records.ts';
import type { TariffInForce } from '../../core/economy/ledger/tariffs.ts';
import type { Ids, Peer } from '../../core/kernel/peers.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';
import { rethrowAsCallFailed } from './caller.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';
import { resolveUrl } from './members.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';

const WAIT_MS = 5_000;

/** The fields that all billing responses share. */
export interface BillingInfo {
  readonly node: string;
  readonly wallUs: number;
  readonly cluster: string;
  /** The hash of the cluster's genesis record. */
  readonly genesis: string;
  readonly billing: Billing;
  readonly tariffs: readonly TariffInForce[];
  /** Why the response may lack usage records or ledger entries (R2-12), or null. */
  readonly incomplete: string | null;
}

export function readBillingInfo(json: unknown, ids: Ids, place: string): BillingInfo {
  const { format, node, wallMs, cluster, genesis, billing, tariffs, incomplete } = fieldsOf(json, place);
  if (format !== 1 || typeof wallMs !== 'number' || !Array.isArray(tariffs))
    throw new JsonError(`${place}: expected billing data, as returned by GET /v1/ledger`);
  const { billingDayUs, billingMonthUs } = fieldsOf(billing, `${place}: billing`);
  return {
    node: String(node),
    wallUs: Math.floor(wallMs) * 1_000,
    cluster: String(cluster),
    genesis: String(genesis),
    incomplete: typeof incomplete === 'string' ? incomplete : null,
    billing: { billingDayUs: Number(billingDayUs), billingMonthUs: Number(billingMonthUs) },
    tariffs: tariffs.map((one, i) => {
      const at = `${place}: tariffs[${i}]`;
      const { name, fromWallUs, tariff } = fieldsOf(one, at);
      return {
        name: String(name),
        fromWallUs: Number(fromWallUs),
        tariff: fromJson(tariffShape, tariff, ids, at) as Tariff,
      };
    }),
  };
}

/** Returns the cluster's currency, or '' if it has no tariff yet. */
export function currencyOf({ tariffs }: Pick<BillingInfo, 'tariffs'>): string {
  return tariffs.at(-1)?.tariff.currency ?? '';
}

/** The sum of an account's charges up to some time, and the part that was then older than the notice for arrears. */
interface Charges {
  readonly id: string;
  readonly micros: number;
  readonly dueMicros: number;
}

export interface LedgerReport extends BillingInfo {
  /** The raw JSON that `readBillingInfo` parses. */
  readonly prices: object;
  readonly balances: Readonly<Record<string, number>> | null;
  /** Null unless the caller is an operator. */
  readonly records: Records | null;
  /** All documents by name, including reversed entries and proposed tariffs. Empty unless an operator asks. */
  readonly documents: ReadonlyMap<string, LedgerDocument>;
  readonly bills: readonly Transaction[];
  /** Oldest first. Empty unless an operator asks. */
  readonly memos: readonly Memo[];
  /** By account id. Empty unless an operator asks with `asOfUs`. */
  readonly charges: ReadonlyMap<string, Charges>;
  /** Gateways that did not respond. */
  readonly silent: readonly string[];
}

/** Returns every account, with '' if it has no name. */
export function namesOf(ledger: Pick<LedgerReport, 'memos' | 'records'>, ids: Ids): Map<Peer, string> {
  const given = new Map(entriesOf(ledger.memos, 'name').map(({ account, name }) => [account, name]));
  return new Map(
    [...(ledger.records?.subscriptions ?? [])].map(([peer, all]) => [
      peer,
      given.get(ids.idOf(peer)) ?? all.map((one) => one.redemption?.voucher.invitee).find(Boolean) ?? '',
    ]),
  );
}

async function readOne(
  urls: readonly string[],
  identity: Identity,
  asOfUs?: number,
): Promise<[Record<string, unknown>, url: string]> {
  const path = asOfUs === undefined ? '/v1/ledger' : `/v1/ledger?asOfUs=${asOfUs}`;
  const call = { method: 'GET', path, patienceMs: WAIT_MS } as const;
  const { answer, url } = await new GatewayCalls(identity, urls).askAny(call);
  return [fieldsOf(JSON.parse(Buffer.from(answer).toString('utf8')), 'answer'), url];
}

/** Reads the ledger from the first gateway that responds. For an operator, adds the bills from all other gateways. */
export async function readLedger(
  urls: readonly string[],
  identity: Identity,
  ids: LiveIds,
  asOfUs?: number,
): Promise<LedgerReport> {
  const [first, firstUrl] = await readOne(urls, identity, asOfUs).catch(rethrowAsCallFailed);
  const money = readBillingInfo(first, ids, 'answer');
  const balances = first['balances'] as LedgerReport['balances'];
  const { format, node, wallMs, cluster, genesis, billing, tariffs } = first;
  const prices = { format, node, wallMs, cluster, genesis, billing, tariffs };
  const reported = { ...money, prices, balances };
  if (!Array.isArray(first['documents']))
    return {
      ...reported,
      records: null,
      documents: new Map(),
      bills: [],
      memos: [],
      charges: new Map(),
      silent: [],
    };
  const others = (first['gateways'] as { name: string; url: string }[]).filter(
    ({ name, url }) => name !== money.node && url !== '',
  );
  const silent: string[] = [];
  const answers = await Promise.all(
    others.map(async (gateway) => {
      try {
        const [answer] = await readOne([resolveUrl(firstUrl, gateway.url)], identity, asOfUs);
        return [answer];
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        silent.push(gateway.name);
        return [];
      }
    }),
  );
  const all = [first, ...answers.flat()];
  // As for bills, the larger of two gateways' sums is used.
  const sums = all
    .flatMap((one) => (one['charges'] ?? []) as Charges[])
    .sort((left, right) => left.micros - right.micros);
  const charges = new Map(sums.map((one) => [one.id, one]));
  return { ...reported, ...mergeLedgers(all, ids), memos: mergeMemos(all, ids), charges, silent };
}

function mergeMemos(answers: readonly Record<string, unknown>[], ids: Ids): Memo[] {
  const distinct = new Map(
    answers.flatMap(({ memos }) => memos as unknown[]).map((memo) => [JSON.stringify(memo), memo]),
  );
  return memosIn([...distinct.values()].map((memo) => readLedgerDocument(memo, ids, 'answer: memos')));
}

/** Returns the memos, oldest first. Of two names with one date, the later in the alphabet is last, and so applies. */
export function memosIn(documents: Iterable<LedgerDocument>): Memo[] {
  const textOf = (memo: Memo): string => (memo.kind === 'name' ? memo.name : '');
  return [...documents]
    .filter(isMemo)
    .sort((left, right) => left.wallUs - right.wallUs || compareTexts(textOf(left), textOf(right)));
}

/** Merges what one or more gateways tell an operator. */
export function mergeLedgers(
  all: readonly Record<string, unknown>[],
  ids: LiveIds,
): BillingInfo & Pick<LedgerReport, 'documents' | 'bills'> & { readonly records: Records } {
  const money = readBillingInfo(all[0], ids, 'answer');
  // An entry that was just made may have reached only one gateway.
  const documents = all
    .flatMap((answer) =>
      [answer['documents'], answer['reversed'], answer['measures']].flatMap((list) => list ?? []),
    )
    .map((one, i) => readLedgerDocument(one, ids, `answer: documents[${i}]`));
  const byName = new Map(documents.map((document) => [nameOfDocument(ids, document), document]));
  const records = { ...collectRecords(ids, byName.values()), tariffs: money.tariffs };
  // Each gateway dates the current month's bills at the time of its response, so use the latest time.
  const wallUs = Math.max(...all.map((answer) => Math.floor(Number(answer['wallMs'])) * 1_000));
  const incomplete = all.map((answer) => answer['incomplete']).find((one) => typeof one === 'string') ?? null;
  return { ...money, wallUs, incomplete, records, documents: byName, bills: mergeBills(all) };
}

export function readLedgerDocument(json: unknown, ids: Ids, place: string): LedgerDocument {
  return fromJson(ledgerDocumentShape, json, ids, place);
}

/** Two gateways store each account and one may lack the latest usage, so the larger bill is used. */
function mergeBills(answers: readonly Record<string, unknown>[]): Transaction[] {
  const bills = new Map<string, Transaction>();
  for (const bill of answers.flatMap(({ bills: reported }) => reported as Transaction[])) {
    const known = bills.get(bill.about);
    if (known === undefined || sizeOf(known) < sizeOf(bill)) bills.set(bill.about, bill);
  }
  return [...bills.values()];
}

function sizeOf({ entries }: Transaction): number {
  return entries[0]?.micros ?? 0;
}
