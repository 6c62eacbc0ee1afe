/** How a document about money gets from an operator to the cluster: signed, told in words, and brought or passed on. */
import { findSpendingFault } from '../core/economy/document-faults.ts';
import { ledgerDocumentShape, PURPOSES, type LedgerDocument } from '../core/economy/documents.ts';
import { isEnding, nameOfDocument } from '../core/economy/records.ts';
import { findTariffFault } from '../core/economy/tariffs.ts';
import { numberOfChange } from '../core/governance/changes.ts';
import type { Peer } from '../core/kernel/peers.ts';
import { NEVER_US } from '../core/kernel/time.ts';
import type { Parameters } from '../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../live/base/identity.ts';
import { toJson } from '../live/base/json-shape.ts';
import { sayAmount } from '../live/client/amount-words.ts';
import { Caller, CallFailed } from '../live/client/caller.ts';
import type { DecisionLog } from '../live/client/decision-log.ts';
import { Operator } from '../live/client/operator.ts';
import { describeTariff } from '../live/client/tariff-words.ts';
import { currencyOf, readLedger, type ToldLedger } from '../live/client/told-ledger.ts';
import { statedIn, Treasurer } from '../live/client/treasurer.ts';
import { ClusterAt, keyFolder, type ClusterWhere } from './cluster-at.ts';
import { sayTime } from './decision-words.ts';
import { counted, quoted, say } from './lines.ts';
import { writeOutput } from './pod-files.ts';

export interface Session {
  readonly log: DecisionLog;
  readonly caller: Caller;
  readonly ledger: ToldLedger;
  readonly parameters: Parameters;
  readonly treasurer: Treasurer;
}

export async function speak(where: ClusterWhere, act: (session: Session) => Promise<void>): Promise<number> {
  const at = new ClusterAt(where);
  const ids = new LiveIds([]);
  const { url, log, told } = await at.read(ids);
  const identity = readIdentity(keyFolder(where, log.genesis.cluster));
  const ledger = await readLedger(at.nodesOf('gateway'), identity, ids);
  const caller = await Caller.open(url, identity, ids);
  const treasurer = new Treasurer(caller, log, ledger.genesis);
  try {
    // Who is no operator hears that first.
    void treasurer.operator;
    await act({ log, caller, ledger, treasurer, parameters: told['inForce'] as Parameters });
    return 0;
  } finally {
    caller.close();
  }
}

export interface OutOptions {
  readonly out?: string;
  readonly force?: boolean;
}

/** Signs it, and brings it once as many have signed as it takes; else writes it to a file for the others. */
export async function enter(
  session: Session,
  drafted: LedgerDocument,
  { out, force }: OutOptions = {},
): Promise<void> {
  const { treasurer, caller, log, ledger } = session;
  const document = treasurer.sign(drafted);
  const lacking = treasurer.lacking(document);
  if (lacking === 0) {
    await treasurer.bring(document).catch((error: unknown) => {
      throw error instanceof CallFailed ? new CallFailed(inAmounts(session, error.message)) : error;
    });
    for (const line of describe(session, document)) say(line);
    if (document.tariff !== null && log.archive !== null) await proposeTariff(session, document);
    else say(`Entered in ${quoted(ledger.cluster)}.`);
    return;
  }
  checkDraft(session, document);
  const name = nameOfDocument(caller.ids, document);
  const path = out ?? `${statedIn(document)[0]}-${name.slice(0, 8)}.json`;
  const json = toJson(ledgerDocumentShape, document, (peer) => caller.ids.idOf(peer));
  writeOutput(path, Buffer.from(`${JSON.stringify({ format: 1, document: json }, null, 1)}\n`), force);
  say(`Not entered yet in ${quoted(ledger.cluster)}:`);
  for (const line of describe(session, document)) say(`  ${line}`);
  say(`It takes ${counted(lacking, 'more operator')} to sign it: watershed ledger sign ${path} --key KEY`);
}

/** Others are not asked to sign what a node will refuse in the end. */
function checkDraft(session: Session, { tariff, spending }: LedgerDocument): void {
  const fault =
    tariff === null
      ? spending && findSpendingFault(spending)
      : findTariffFault(tariff, session.ledger.tariffs, session.parameters);
  if (fault !== null) throw new CallFailed(`no node would take it: ${inAmounts(session, fault)}`);
}

/** Nodes count in millionths. */
function inAmounts({ ledger }: Session, text: string): string {
  return text.replaceAll(/(\d+) micros/g, (_, micros) => sayAmount(Number(micros), currencyOf(ledger)));
}

async function proposeTariff({ caller, log }: Session, document: LedgerDocument): Promise<void> {
  const name = nameOfDocument(caller.ids, document);
  const change = { what: numberOfChange('tariff'), name, value: 1, subject: null, teller: null };
  const title = `Tariff from ${new Date(document.tariff!.fromWallUs / 1_000).toISOString().slice(0, 10)}`;
  const proposed = await new Operator(caller, log).propose(title, [change]);
  say(`Operators decide on it: watershed vote ${log.shortNameOf(proposed.name)} yes`);
}

/** What somebody signs, before it is signed. */
function describe({ ledger, caller, log }: Session, document: LedgerDocument): string[] {
  const { tariff, subscription, payment, spending } = document;
  const whom = (peer: Peer): string => caller.ids.idOf(peer).slice(0, 8);
  const when = (wallUs: number): string => sayTime(wallUs, log.wallUs);
  if (tariff !== null)
    return [
      `A tariff from ${when(tariff.fromWallUs)} on:`,
      ...describeTariff(tariff).map((one) => `  ${one}`),
    ];
  if (subscription !== null) {
    const { subscriber, fromWallUs, untilWallUs, prepaidTokens } = subscription;
    if (isEnding(subscription)) return [`The account of ${whom(subscriber)} ends ${when(untilWallUs)}.`];
    const until = untilWallUs === NEVER_US ? '' : ` until ${when(untilWallUs)}`;
    return [
      `${whom(subscriber)} has an account from ${when(fromWallUs)} on${until}, with ${counted(prepaidTokens, 'token')} a month.`,
    ];
  }
  const { micros, reference, wallUs } = (payment ?? spending)!;
  const amount = sayAmount(micros, currencyOf(ledger));
  const note = ` at ${when(wallUs)}${reference === '' ? '' : ` (${quoted(reference)})`}`;
  if (payment !== null) return [`${amount} came in from ${whom(payment.subscriber)}${note}.`];
  const { purpose, payee, subscriber, isImport } = spending!;
  const to = subscriber === null ? quoted(payee) : whom(subscriber);
  const away = isImport ? ', which leaves the region' : '';
  return [`${amount} went to ${to} for ${PURPOSES[purpose]}${note}${away}.`];
}
