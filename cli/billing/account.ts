/** The commands for account holders: `ask`, `account`, `bill`, `receipts` and `recover`. */
import { existsSync } from 'node:fs';
import type { Bill } from '../../core/economy/billing/bill.ts';
import { monthOf } from '../../core/economy/billing/calendar.ts';
import { useShape, type UsageRecord } from '../../core/economy/ledger/documents.ts';
import { tokensOf } from '../../core/economy/ledger/records.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import { PARAMETERS } from '../../core/schema/parameters.ts';
import { parseDuration } from '../../formats/units.ts';
import { isRegionAllowed } from '../../core/schema/regions.ts';
import { LiveIds, ephemeralIdentity, type Identity } from '../../live/base/identity.ts';
import { fieldsOf, toJson } from '../../live/base/json-shape.ts';
import { readMonth, formatMonth } from '../../live/base/months.ts';
import { AccountClient, type GatewayError } from '../../live/client/account-client.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import {
  checkBill,
  isStorageUse,
  readReportedAccount,
  type CheckedBill,
  type Difference,
  type ReportedAccount,
} from '../../live/client/bill-check.ts';
import { GatewayRefused } from '../../live/client/gateway-calls.ts';
import { readReceipt, Receipts } from '../../live/client/receipts.ts';
import { readRecoveryFile, restoreAccount } from '../../live/client/recovery-file.ts';
import { currencyOf, readBillingInfo, type BillingInfo } from '../../live/client/ledger-client.ts';
import { AnswerPrinter } from './answer-printer.ts';
import { formatTime } from '../governance/format.ts';
import { alignColumns, COLUMNS, printError, escapeControls, printLine } from '../terminal/lines.ts';
import { checkOutput, readInput, readJsonInput, writeOutput } from '../terminal/files.ts';
import { ADDRESS_PATTERN } from '../connection/targets.ts';
import { gatewaysAt, identityFor } from '../connection/owner.ts';
import { warnIfIncomplete } from './incomplete.ts';
import { createKey, listKeys, revokeKey, showKeySettings } from './keys.ts';
import { describePrices } from './prices.ts';
import { DEFAULT_OWNER, UsageError, REFUSED, EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { askStanding, isLockRefusal, warnOfMeasures } from '../connection/standing.ts';
import { printJson, type JsonOption } from '../terminal/json.ts';
import { accountToJson, billToJson } from './billing-json.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

interface AccountOptions extends JsonOption {
  readonly federation?: string;
  readonly owner: string;
}

const TIMEOUT_MS = 10_000;

const VERBS = {
  createKey,
  listKeys,
  revokeKey,
  showKeySettings,
  ask,
  recover,
  account: showAccount,
  bill: showBill,
  receipts: showReceipts,
};
export type AccountVerb = keyof typeof VERBS;

export async function runAccountVerb(verb: AccountVerb, ...words: readonly unknown[]): Promise<number> {
  return (VERBS[verb] as (...words: readonly unknown[]) => Promise<number> | number)(...words);
}

class Subscriber extends AccountClient {
  readonly ids = new LiveIds([]);
  readonly identity: Identity;

  constructor({ federation, owner }: AccountOptions, identity = identityFor('account', owner)) {
    super(identity, gatewaysAt(federation));
    this.identity = identity;
  }

  /** Reads all pages of the account's receipts and bills. */
  async readReceipts(): Promise<Record<string, unknown>> {
    const pages: Record<string, unknown>[] = [];
    for (let from: unknown = 0; typeof from === 'number'; from = pages.at(-1)!['next'])
      pages.push(await this.readAccount(`/v1/receipts?from=${from}`));
    const [receipts, bills] = ['receipts', 'bills'].map((list) => pages.flatMap((page) => page[list]));
    const incomplete = pages.find((page) => 'incomplete' in page)?.['incomplete'];
    return { ...pages.at(-1), receipts, bills, incomplete };
  }

  /** Returns the cluster that holds the user's account, or null if none of these gateways has the account. */
  async home(): Promise<BillingInfo | null> {
    try {
      return readBillingInfo(await this.read('/v1/account'), this.ids, 'answer');
    } catch (error) {
      if (error instanceof GatewayRefused && error.code === 'ELSEWHERE') return null;
      throw error;
    }
  }

  /** Returns the cluster of the gateway that signed a receipt. */
  async issuerOf({ gateway }: UsageRecord): Promise<BillingInfo> {
    const page = await this.read('/v1/ledger', ({ id }) =>
      id === this.ids.idOf(gateway) ? null : 'a different gateway signed the receipt',
    );
    return readBillingInfo(page, this.ids, 'answer');
  }

  /** A gateway sees the prompt even if it rejects the request, so only gateways that the user allows are contacted. */
  async limitGateways(
    home: BillingInfo | null,
    { federation = '', region: regions = [] }: AskOptions,
  ): Promise<GatewayError> {
    if (home !== null)
      return ({ cluster }) => (cluster === home.cluster ? null : `your account is in ${home.cluster}`);
    if (ADDRESS_PATTERN.test(federation)) return () => null;
    if (regions.length > 0)
      return ({ region }) =>
        isRegionAllowed(regions, region) ? null : `--region does not allow a gateway in ${region}`;
    const first = await this.calls.first(TIMEOUT_MS);
    return ({ cluster }) =>
      cluster === first.cluster ? null : `without --region, only gateways of ${first.cluster} are used`;
  }
}

interface AskOptions extends AccountOptions {
  readonly model: string;
  readonly region?: readonly string[];
  readonly minTrust?: string;
  readonly maxTokens?: number;
  readonly deadline: string;
}

async function ask(text: string, options: AskOptions): Promise<number> {
  const deadlineMs = Math.ceil((parseDuration(options.deadline) ?? 0) / 1_000);
  if (deadlineMs < 1_000 || deadlineMs > PARAMETERS.maxDeadlineUs.most / 1_000)
    throw new UsageError(`--deadline ${options.deadline}: expected a duration from 1s to 1h, e.g. 5min`);
  // A user who has not made a key yet asks anonymously. A mistyped --owner is still an error.
  const isAnonymous = options.owner === DEFAULT_OWNER && !existsSync(DEFAULT_OWNER);
  const subscriber = new Subscriber(options, isAnonymous ? ephemeralIdentity() : undefined);
  const { model, region: regions, minTrust, maxTokens, json = false } = options;
  const home = await subscriber.home();
  const findError = await subscriber.limitGateways(home, options);
  const printer = new AnswerPrinter(json);
  const { answer, receipt, cluster } = await subscriber
    .ask(
      { model, text, regions, minTrust, maxTokens, deadlineMs, stream: true },
      { findFault: findError },
      (piece) => printer.write(piece),
    )
    .finally(() => printer.endLine());
  printer.finish(fieldsOf(answer, 'answer'));
  if (receipt === undefined) {
    const why =
      home === null ? 'you have no account in that cluster' : 'you have no active account or tariff';
    printError(`Computed in ${escapeControls(String(cluster))}. There is no receipt: ${why}.`);
    return 0;
  }
  const use = readReceipt(receipt, subscriber.ids, 'receipt');
  const { genesis } = home ?? (await subscriber.issuerOf(use));
  new Receipts(options.owner, genesis, subscriber.ids).keep([use]);
  printError(
    `${counted(tokensOf(use), 'token')}, computed in ${escapeControls(String(cluster))}. The receipt is saved with your key.`,
  );
  return 0;
}

function recover(file: string, { owner }: AccountOptions): number {
  const recovery = readRecoveryFile(readInput(file), file);
  restoreAccount(owner, recovery);
  printLine(`Restored account ${recovery.identity.id.slice(0, 8)} in ${owner}. Keep that folder private.`);
  printLine(`Its gateway is ${recovery.gateway}; pass that to other commands as --gateway.`);
  printLine('Before you verify a bill, run `watershed receipts --fetch`.');
  return 0;
}

async function showAccount(options: AccountOptions): Promise<number> {
  const subscriber = new Subscriber(options);
  const answer = await subscriber.readAccount('/v1/account').catch(async (error: unknown) => {
    if (isLockRefusal(error))
      warnOfMeasures(await askStanding(subscriber.identity, gatewaysAt(options.federation)));
    throw error;
  });
  const money = readBillingInfo(answer, subscriber.ids, 'answer');
  const standing = await askStanding(subscriber.identity, gatewaysAt(options.federation));
  if (options.json) printJson({ ...accountToJson(subscriber.identity.id, answer, money), standing });
  else printAccount(subscriber.identity.id, answer, money);
  warnOfMeasures(standing);
  return warnIfIncomplete(money, 'The balance') ? EXIT_TEMPORARY_FAILURE : 0;
}

function printAccount(id: string, answer: Record<string, unknown>, money: BillingInfo): void {
  const { tariffs, wallUs, cluster } = money;
  const currency = currencyOf(money);
  const { balanceMicros, isInArrears, lifelinesLeft, nextDayWallUs, subscription } = answer;
  printLine(`${escapeControls(cluster)} at ${formatTime(wallUs)}, account ${id.slice(0, 8)}`);
  const tariff = findTariff(tariffs, wallUs);
  const balance =
    typeof balanceMicros === 'number' ? formatAmount(balanceMicros, currency) : 'too large to compute';
  printLine(
    `  balance    ${balance}${isInArrears === true ? '; overdue, so others go first until you pay' : ''}`,
  );
  if (subscription === null) printLine('  Your account has ended, or has not started yet.');
  else if (tariff !== null)
    printLine(
      `  free       ${String(lifelinesLeft)} of ${tariff.lifelineRequests} answers left today; resets at ${formatTime(Number(nextDayWallUs), wallUs)}`,
    );
  const prepaid = subscription === null ? 0 : Number(fieldsOf(subscription, 'answer')['prepaidTokens']);
  if (prepaid > 0) printLine(`  prepaid    ${counted(prepaid, 'token')} a month`);
  describePrices(money);
}

interface BillOptions extends AccountOptions {
  readonly receipts?: string;
  readonly tariff?: string;
  readonly itemise?: boolean;
}

/** With `--receipts`, the bill is verified offline. */
async function showBill(word: string | undefined, options: BillOptions): Promise<number> {
  const { receipts: file, tariff } = options;
  if (file === undefined && tariff !== undefined) throw new UsageError('--tariff requires --receipts');
  if (file !== undefined && /receipts-[0-9a-f]{8}\.jsonl$/.test(file))
    throw new UsageError(
      `${file} does not contain your account's terms; create a complete file with watershed receipts --export FILE`,
    );
  const ids = new LiveIds([]);
  let account: ReportedAccount;
  let terms: BillingInfo;
  let receipts: readonly UsageRecord[];
  if (file === undefined) {
    const subscriber = new Subscriber(options);
    const month = word === undefined ? '' : `?month=${encodeURIComponent(word)}`;
    account = readReportedAccount(await subscriber.readAccount(`/v1/bill${month}`), ids, 'answer');
    terms = account;
    receipts = new Receipts(options.owner, account.genesis, ids).all();
  } else {
    account = readReportedAccount(readJsonInput(file), ids, file);
    terms = tariff === undefined ? account : readBillingInfo(readJsonInput(tariff), ids, tariff);
    if (terms.genesis !== account.genesis)
      throw new UsageError(
        `${tariff} belongs to cluster ${terms.cluster}, but ${file} belongs to ${account.cluster}`,
      );
    receipts = account.receipts;
  }
  const { billing, wallUs } = account;
  const month = word === undefined ? monthOf(billing, wallUs) : readMonth(billing, word);
  if (month === null)
    throw new UsageError(`${word}: expected a month, e.g. ${formatMonth(billing, monthOf(billing, wallUs))}`);
  const checked = checkBill(ids, account, terms.tariffs, receipts, month);
  if (checked.own === null) throw new UsageError('the totals are too large to compute exactly');
  const remedy = file === undefined ? undefined : 'Export the receipts again.';
  if (options.json) {
    const { cluster, incomplete } = account;
    printJson({
      cluster,
      account: ids.idOf(account.subscriber),
      month: formatMonth(billing, month),
      currency: currencyOf(terms),
      incomplete,
      isVerified: incomplete === null && isMatching(checked),
      ...billToJson(checked.own, checked),
    });
    if (warnIfIncomplete(account, 'This bill', remedy)) return EXIT_TEMPORARY_FAILURE;
    return isMatching(checked) ? 0 : REFUSED;
  }
  printLine(
    `${escapeControls(account.cluster)}, ${formatMonth(billing, month)}, account ${ids.idOf(account.subscriber).slice(0, 8)}`,
  );
  describeBill(checked.own, currencyOf(terms), options.itemise === true);
  if (account.incomplete === null) return describeCheck(checked, currencyOf(terms));
  if (checked.differences.length > 0) describeCheck(checked, currencyOf(terms));
  warnIfIncomplete(account, 'This bill', remedy);
  return EXIT_TEMPORARY_FAILURE;
}

function describeBill({ lines, fixedMicros, micros }: Bill, currency: string, isWhole: boolean): void {
  const sumOf = (part: 'prepaidTokens' | 'meteredTokens' | 'micros'): number =>
    lines.reduce((sum, line) => sum + line[part], 0);
  const free = lines.filter(({ freeTokens }) => freeTokens > 0).length;
  const stored = lines.filter(({ use }) => isStorageUse(use));
  const mibHours = stored.reduce((sum, { use }) => sum + use.mibHours!, 0);
  const storedMicros = stored.reduce((sum, line) => sum + line.micros, 0);
  if (isWhole) {
    const rows = lines.map(({ use, micros: cost }) => [
      formatTime(use.wallUs),
      use.mibHours === null ? counted(tokensOf(use), 'token') : counted(use.mibHours, 'MiB-hour'),
      formatAmount(cost, ''),
    ]);
    for (const line of alignColumns(rows, COLUMNS - 2)) printLine(`  ${line}`);
  }
  const rows = [
    ['monthly fee', formatAmount(fixedMicros, '')],
    [`${counted(free, 'free answer')}`, formatAmount(0, '')],
    [`${counted(sumOf('prepaidTokens'), 'token')} prepaid`, formatAmount(0, '')],
    [`${counted(sumOf('meteredTokens'), 'token')} more`, formatAmount(sumOf('micros') - storedMicros, '')],
    ...(mibHours === 0
      ? []
      : [[`${counted(mibHours, 'MiB-hour')} of pod storage`, formatAmount(storedMicros, '')]]),
    [currency === '' ? 'all' : `total, in ${currency}`, formatAmount(micros, '')],
  ];
  for (const line of alignColumns(rows, COLUMNS - 2)) printLine(`  ${line}`);
}

const DIFFERENCE_TEXTS: Readonly<
  Record<Difference['what'], (difference: Difference, currency: string) => string>
> = {
  'no receipt': ({ reported }, currency) =>
    `${counted(reported!.tokens, 'token')} for ${formatAmount(reported!.micros, currency)}: you have no receipt`,
  'not billed': ({ own }, currency) =>
    `${counted(own!.tokens, 'token')} for ${formatAmount(own!.micros, currency)}: not billed`,
  tokens: ({ own, reported }) =>
    `${counted(reported!.tokens, 'token')} billed, ${formatNumber(own!.tokens)} on your receipt`,
  price: ({ own, reported }, currency) =>
    `billed ${formatAmount(reported!.micros, currency)}, but the tariff gives ${formatAmount(own!.micros, currency)}`,
};

function isMatching({ own, reported, differences }: CheckedBill): boolean {
  return reported === null ? own!.micros === 0 : differences.length === 0 && own!.micros === reported.micros;
}

/** Returns the exit code, which is 1 if the user's receipts disagree with the cluster's bill. */
function describeCheck(checked: CheckedBill, currency: string): number {
  const { own, reported, differences } = checked;
  if (reported === null) {
    printLine('The cluster has no bill for that month.');
    return isMatching(checked) ? 0 : REFUSED;
  }
  if (isMatching(checked)) {
    printLine("The cluster's bill matches, item by item.");
    return 0;
  }
  printLine(`The cluster billed ${formatAmount(reported.micros, currency)}. Differences:`);
  if (own!.fixedMicros !== reported.fixedMicros)
    printLine(
      `  monthly fee: billed ${formatAmount(reported.fixedMicros, currency)}, but the tariff gives ${formatAmount(own!.fixedMicros, currency)}`,
    );
  for (const difference of differences)
    printLine(
      `  ${formatTime(difference.wallUs)}  ${DIFFERENCE_TEXTS[difference.what](difference, currency)}`,
    );
  if (differences.some(({ what }) => what === 'no receipt'))
    printLine(
      'To fetch the receipts of API keys, agents, pods and other devices: watershed receipts --fetch',
    );
  return REFUSED;
}

interface ReceiptsOptions extends AccountOptions {
  readonly export?: string;
  readonly fetch?: boolean;
  readonly force?: boolean;
}

async function showReceipts(options: ReceiptsOptions): Promise<number> {
  const { export: file, fetch, force } = options;
  if (file !== undefined) checkOutput(file, force);
  const subscriber = new Subscriber(options);
  const { ids } = subscriber;
  const answer = await subscriber.readReceipts();
  const reported = readReportedAccount(answer, ids, 'answer');
  const receipts = new Receipts(options.owner, reported.genesis, ids);
  let own = receipts.all();
  const answers = reported.receipts.filter((one) => !isStorageUse(one));
  const ownIds = new Set(own.map(({ id }) => id));
  const missing = answers.filter(({ id }) => !ownIds.has(id));
  if (fetch === true) {
    receipts.keep(missing);
    own = receipts.all();
  }
  const say = options.json ? printError : printLine;
  if (options.json)
    printJson({
      cluster: reported.cluster,
      incomplete: reported.incomplete,
      stored: own.length,
      recorded: answers.length,
      fetched: fetch ? missing.length : 0,
      missing: fetch ? 0 : missing.length,
    });
  else
    printLine(
      `You have ${counted(own.length, 'receipt')}; ${escapeControls(reported.cluster)} has recorded ${counted(answers.length, 'answer')}.`,
    );
  if (missing.length > 0)
    say(
      fetch === true
        ? `Fetched ${counted(missing.length, 'receipt')}.`
        : `Missing on this device: ${counted(missing.length, 'receipt')}. If you sent those requests from elsewhere, use --fetch.`,
    );
  const exitCode = warnIfIncomplete(reported, "The cluster's list") ? EXIT_TEMPORARY_FAILURE : 0;
  if (file === undefined) return exitCode;
  const idOf = (peer: number): string => ids.idOf(peer);
  const json = {
    ...answer,
    receipts: [...own, ...reported.receipts.filter(isStorageUse)].map((use) => toJson(useShape, use, idOf)),
  };
  writeOutput(file, Buffer.from(`${JSON.stringify(json, null, 1)}\n`), force);
  say(
    `Your receipts and the cluster's bills are in ${file}. To verify them: watershed bill --receipts ${file}`,
  );
  return exitCode;
}
