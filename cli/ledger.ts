/** `watershed ledger VERB`: what operators enter about the money of their cluster. */
import { parse } from 'yaml';
import { monthOf, startOfMonth } from '../core/economy/calendar.ts';
import { ledgerDocumentShape, PURPOSES, type LedgerDocument } from '../core/economy/documents.ts';
import { isEnding, nameOfDocument, subscriptionAt } from '../core/economy/records.ts';
import { numberOfChange } from '../core/governance/changes.ts';
import type { Peer } from '../core/kernel/peers.ts';
import { NEVER_US } from '../core/kernel/time.ts';
import type { Parameters } from '../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../live/base/identity.ts';
import { fieldsOf, toJson } from '../live/base/json-shape.ts';
import { readAmount, sayAmount } from '../live/client/amount-words.ts';
import { Caller } from '../live/client/caller.ts';
import { hintOf, sayDuration } from '../live/client/change-words.ts';
import type { DecisionLog } from '../live/client/decision-log.ts';
import { Operator } from '../live/client/operator.ts';
import {
  describeTariff,
  readDate,
  readPrices,
  readTariffFile,
  type WantedTariff,
} from '../live/client/tariff-words.ts';
import { currencyOf, readLedger, readLedgerDocument, type ToldLedger } from '../live/client/told-ledger.ts';
import { statedIn, Treasurer } from '../live/client/treasurer.ts';
import { CURRENCY, FIRST, PREPAID_TOKENS } from '../sim/scenario/resolve-economy.ts';
import { decodeText, SAVE_AS_UTF8 } from '../sim/scenario/text-encoding.ts';
import { ClusterAt, keyFolder, type ClusterWhere } from './cluster-at.ts';
import { sayTime } from './decision-words.ts';
import { counted, quoted, say } from './lines.ts';
import { readInput, readJsonInput, writeOutput } from './pod-files.ts';
import { Misused } from './usage.ts';

interface Session {
  readonly log: DecisionLog;
  readonly caller: Caller;
  readonly ledger: ToldLedger;
  readonly parameters: Parameters;
  readonly treasurer: Treasurer;
}

async function speak(where: ClusterWhere, act: (session: Session) => Promise<void>): Promise<number> {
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

/** Signs it, and brings it once as many have signed as it takes; else writes it to a file for the others. Returns whether it is there. */
async function enter(session: Session, drafted: LedgerDocument, file?: string): Promise<boolean> {
  const { treasurer, caller } = session;
  const document = treasurer.sign(drafted);
  const lacking = treasurer.lacking(document);
  for (const line of describe(session, document)) say(line);
  if (lacking === 0) {
    await treasurer.bring(document);
    return true;
  }
  const name = nameOfDocument(caller.ids, document);
  const path = file ?? `${statedIn(document)[0]}-${name.slice(0, 8)}.json`;
  const json = toJson(ledgerDocumentShape, document, (peer) => caller.ids.idOf(peer));
  writeOutput(path, Buffer.from(`${JSON.stringify({ format: 1, document: json }, null, 1)}\n`), true);
  say(`It takes ${counted(lacking, 'more operator')} to sign it: watershed ledger sign ${path} --key KEY`);
  return false;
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
  const { micros, reference } = (payment ?? spending)!;
  const amount = sayAmount(micros, currencyOf(ledger));
  const note = reference === '' ? '' : ` (${quoted(reference)})`;
  if (payment !== null) return [`${amount} came in from ${whom(payment.subscriber)}${note}.`];
  const { purpose, payee, subscriber, isImport } = spending!;
  const to = subscriber === null ? quoted(payee) : whom(subscriber);
  const away = isImport ? ', which leaves the region' : '';
  return [`${amount} went to ${to} for ${PURPOSES[purpose]}${note}${away}.`];
}

export interface TariffOptions extends ClusterWhere, WantedTariff {
  readonly out?: string;
}

/** Prices that nobody names stay; a first tariff has those of scenarios. */
export function enterTariff(file: string | undefined, options: TariffOptions): Promise<number> {
  const written = file === undefined ? {} : readTariffFile(readYaml(file), file);
  const wanted: WantedTariff = { ...written, ...options };
  return speak(options, async (session) => {
    const { ledger, log, treasurer, parameters, caller } = session;
    const last = ledger.tariffs.at(-1)?.tariff ?? { ...FIRST, storageMicros: null, currency: CURRENCY };
    const prices = readPrices(wanted, last);
    const noticeUs = ledger.tariffs.length === 0 ? 0 : parameters.tariffNoticeUs;
    const earliestUs = log.wallUs + noticeUs;
    const nextMonth = (): number => startOfMonth(parameters, monthOf(parameters, earliestUs) + 1);
    const fromWallUs =
      wanted.from !== undefined ? readDate(wanted.from) : noticeUs === 0 ? log.wallUs : nextMonth();
    if (noticeUs > 0 && fromWallUs < earliestUs)
      throw new Misused(
        `from ${wanted.from}: people are told ${sayDuration(noticeUs)} before, so ${sayTime(earliestUs, log.wallUs)} is the earliest`,
      );
    const tariff = treasurer.draft('tariff', { ...prices, fromWallUs, noticeUs });
    if (!(await enter(session, tariff, options.out))) return;
    if (log.archive === null) {
      say(`Everybody can read it: watershed ledger`);
      return;
    }
    const name = nameOfDocument(caller.ids, tariff);
    const change = { what: numberOfChange('tariff'), name, value: 1, subject: null, teller: null };
    const title = `Tariff from ${new Date(fromWallUs / 1_000).toISOString().slice(0, 10)}`;
    const proposed = await new Operator(caller, log).propose(title, [change]);
    const short = log.shortNameOf(proposed.name);
    say(`Operators decide on it: watershed vote ${short} yes`);
  });
}

function readYaml(file: string): Record<string, unknown> {
  const decoded = decodeText(readInput(file));
  if ('fault' in decoded) throw new Misused(`${file}: ${decoded.fault}: ${SAVE_AS_UTF8}`);
  try {
    return fieldsOf(parse(decoded.text), file);
  } catch (error) {
    throw new Misused(`${file}: ${(error as Error).message.split('\n')[0]}`);
  }
}

export interface SubscribeOptions extends ClusterWhere {
  readonly prepaid?: string;
  readonly from?: string;
  readonly until?: string;
  readonly end?: boolean;
}

export function enterSubscription(who: string, options: SubscribeOptions): Promise<number> {
  const { prepaid, from, until, end } = options;
  if (prepaid !== undefined && !/^\d{1,12}$/.test(prepaid))
    throw new Misused(`--prepaid ${prepaid}: a number of tokens a month is expected`);
  if (end === true) return speak(options, (session) => endSubscription(session, who, until ?? from));
  return speak(options, async (session) => {
    const subscriber = findSubscriber(session, who, true);
    const fromWallUs = from === undefined ? session.log.wallUs : readDate(from);
    const untilWallUs = until === undefined ? NEVER_US : readDate(until);
    const prepaidTokens = Number(prepaid ?? PREPAID_TOKENS);
    const terms = { subscriber, fromWallUs, untilWallUs, prepaidTokens };
    await enter(session, session.treasurer.draft('subscription', terms));
  });
}

/** Ends an account by a subscription that covers only its last microsecond, and so replaces the one in force. */
async function endSubscription(session: Session, who: string, date: string | undefined): Promise<void> {
  const { ledger, log, treasurer } = session;
  const subscriber = findSubscriber(session, who);
  const untilWallUs = date === undefined ? log.wallUs : readDate(date);
  const when = (wallUs: number): string => sayTime(wallUs, log.wallUs);
  const last = subscriptionAt(ledger.records!, subscriber, untilWallUs - 1);
  if (last === null) throw new Misused(`${who} has no account that could end ${when(untilWallUs)}`);
  const terms = { subscriber, fromWallUs: untilWallUs - 1, untilWallUs, prepaidTokens: last.prepaidTokens };
  await enter(session, treasurer.draft('subscription', terms));
  const next = ledger
    .records!.subscriptions.get(subscriber)!
    .find((one) => one.fromWallUs >= untilWallUs && !isEnding(one));
  if (next !== undefined)
    say(`It has an account again from ${when(next.fromWallUs)} on, as was entered before.`);
}

export interface PayOptions extends ClusterWhere {
  readonly reference?: string;
  readonly on?: string;
}

export function enterPayment(who: string, amount: string, options: PayOptions): Promise<number> {
  return speak(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const subscriber = findSubscriber(session, who);
    const micros = readPositive(amount, ledger);
    const { reference = '' } = options;
    const known = ledger.records?.payments.find(
      (one) => one.subscriber === subscriber && one.micros === micros && one.reference === reference,
    );
    if (known !== undefined && options.on === undefined)
      throw new Misused(
        `the same came in on ${sayTime(known.wallUs, log.wallUs)}: if it has come again, say so with another --reference, or --on DATE`,
      );
    const wallUs = options.on === undefined ? log.wallUs : readDate(options.on);
    await enter(session, treasurer.draft('payment', { subscriber, micros, wallUs, reference }));
  });
}

export interface SpendOptions extends PayOptions {
  readonly to?: string;
  readonly out?: string;
  readonly import?: boolean;
}

export function enterSpending(amount: string, purpose: string, options: SpendOptions): Promise<number> {
  const place = (PURPOSES as readonly string[]).indexOf(purpose);
  if (place < 0) throw new Misused(`money is not spent on ${purpose}${hintOf(purpose, PURPOSES)}`);
  const { to, reference = '' } = options;
  if (to === undefined) throw new Misused('--to: who is paid?');
  return speak(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const subscriber = purpose === 'rebate' ? findSubscriber(session, to) : null;
    const terms = {
      ...{ purpose: place, micros: readPositive(amount, ledger), subscriber, reference },
      ...{ payee: subscriber === null ? to : '', isImport: options.import === true },
      wallUs: options.on === undefined ? log.wallUs : readDate(options.on),
    };
    await enter(session, treasurer.draft('spending', terms), options.out);
  });
}

/** Another operator signs what lies in a file. */
export function signDocument(file: string, options: ClusterWhere): Promise<number> {
  const { document } = fieldsOf(readJsonInput(file), file);
  return speak(options, async (session) => {
    const read = readLedgerDocument(document, session.caller.ids, `${file}: document`);
    if (statedIn(read) === undefined) throw new Misused(`${file}: nothing is to be signed in it`);
    await enter(session, read, file);
  });
}

function readPositive(amount: string, ledger: ToldLedger): number {
  const currency = currencyOf(ledger);
  if (currency === '') throw new Misused('the cluster has no tariff yet: watershed ledger tariff enters one');
  const micros = readAmount(amount, currency);
  if (micros === 0) throw new Misused(`${amount}: that is nothing`);
  return micros;
}

/** By an id, or the first letters of one that has an account. Throws Misused. */
function findSubscriber({ ledger, caller }: Session, word: string, isNew = false): Peer {
  const { ids } = caller;
  const known = [...(ledger.records?.subscriptions.keys() ?? [])];
  const found = known.filter((one) => ids.idOf(one).startsWith(word.toLowerCase()));
  if (found.length === 1 && word.length >= 4) return found[0]!;
  if (isNew && /^[0-9a-f]{64}$/.test(word)) return ids.peerOf(word);
  const hint = isNew
    ? 'the id of a key is expected, 64 hexadecimal digits: watershed pod key prints it'
    : 'nobody with an account has such an id: watershed ledger lists them';
  throw new Misused(`${word}: ${found.length > 1 ? 'several ids begin like that' : hint}`);
}
