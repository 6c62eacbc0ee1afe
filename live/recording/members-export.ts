/** Writes a pilot's month as a table of members, and an aggregate scenario that bills it under the tariff in force. */
import { findFirstTariff } from '../../core/economy/billing/bill.ts';
import { startOfMonth } from '../../core/economy/billing/calendar.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import type { Tariff } from '../../core/economy/ledger/documents.ts';
import { isAccountClosure, subscriptionAt } from '../../core/economy/ledger/records.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { csvOf } from '../../formats/csv-writer.ts';
import { writeAmount, writeShare } from '../../formats/write-quantities.ts';
import { formatMonth } from '../base/months.ts';
import { formatAmount } from '../client/amount-text.ts';
import { describeDuration } from '../client/change-text.ts';
import type { LedgerReport } from '../client/ledger-client.ts';
import type { MonthlyUse } from '../client/monthly-use.ts';
import { formatTime } from '../client/times.ts';
import { toName } from './export-layout.ts';
import {
  comment,
  currencyCodeOf,
  indent,
  section,
  wrap,
  writeBlocks,
  writeParameter,
} from './export-text.ts';

export const PERSONAL_DATA =
  "The table has no names, account ids or prompts, but it is still personal data: anyone who knows a member's bill can find their row.";

const ABOUT_COLUMNS = 96;
/** The limit of `economy.prepaid`. */
const MOST_PREPAID = 1e9;
/** The assumed worth of an answer in the currency's smallest unit, which in EUR is the scenarios' default. */
const WORTH_COINS = 10;
const HEADER = [
  'member',
  'requests',
  'input_tokens',
  'output_tokens',
  'lifeline_requests',
  'lifeline_tokens',
  'extra_prepaid_tokens',
];

interface PilotMonth {
  readonly ledger: LedgerReport;
  readonly use: MonthlyUse;
  readonly parameters: Parameters;
}

/** The prepaid tokens that every account has. */
function commonPrepaidOf({ accounts }: MonthlyUse): number {
  return accounts.reduce((least, { prepaidTokens }) => Math.min(least, prepaidTokens), MOST_PREPAID);
}

export function writeMembersTable(use: MonthlyUse): string {
  const commonPrepaid = commonPrepaidOf(use);
  // The numbers keep a row that equals the sum of all others from being read as a total.
  const rows = use.accounts.map((one, row) => [
    row + 1,
    one.requests,
    one.contextTokens,
    one.generatedTokens,
    one.lifelineRequests,
    one.lifelineTokens,
    one.prepaidTokens - commonPrepaid,
  ]);
  return csvOf([HEADER, ...rows]);
}

/** Returns the ways in which the export differs from a whole month of today's members under today's tariff. */
export function listCaveats(pilot: PilotMonth): string[] {
  const { ledger, use } = pilot;
  const { billing, wallUs, tariffs } = ledger;
  const { startUs, endUs, current, billed } = periodOf(pilot);
  const month = formatMonth(billing, use.month);
  const caveats: string[] = [];
  if (use.incomplete !== null) caveats.push(`The table may lack requests: ${use.incomplete}.`);
  const fromUs = Math.max(startUs, tariffs[0]!.fromWallUs);
  if (fromUs > startUs || wallUs < endUs) {
    const [covered, whole] = [Math.min(wallUs, endUs) - fromUs, endUs - startUs].map(describeSpan);
    caveats.push(
      `The table covers only ${covered} of the ${whole} of ${month}, but the simulation takes it for a whole month's use.`,
    );
  }
  if (tariffs.slice(1).some(({ fromWallUs }) => fromWallUs > startUs && fromWallUs < Math.min(endUs, wallUs)))
    caveats.push(`The tariff changed during ${month}, so the simulated bills differ from the real ones.`);
  if (current !== billed)
    caveats.push(
      `The tariff has changed since ${month}. The simulation starts with today's, and members respond to the change.`,
    );
  const next = tariffs.find(({ fromWallUs }) => fromWallUs > wallUs);
  if (next !== undefined)
    caveats.push(`The tariff that starts at ${formatTime(next.fromWallUs, 0)} is left out.`);
  if (use.storageMicros > 0)
    caveats.push(
      `Charges for pod storage, ${formatAmount(use.storageMicros, current.currency)} in all, are left out.`,
    );
  if (billing.billingMonthUs > 0 || billing.billingDayUs > 0)
    caveats.push(
      'The cluster has its own billing calendar, but the simulation has ordinary months and days.',
    );
  return [...caveats, ...listAccountChanges(pilot, fromUs)];
}

function listAccountChanges(pilot: PilotMonth, fromUs: number): string[] {
  const { billing, wallUs } = pilot.ledger;
  const records = pilot.ledger.records!;
  const counts = { opened: 0, closed: 0, later: 0 };
  for (const account of records.subscriptions.keys()) {
    const isOpenAt = (us: number): boolean => {
      const subscription = subscriptionAt(records, account, us);
      return subscription !== null && !isAccountClosure(subscription);
    };
    if (findFirstTariff(records, billing, account, pilot.use.month) === null)
      counts.later += Number(isOpenAt(wallUs));
    else if (!isOpenAt(wallUs)) counts.closed++;
    else if (!isOpenAt(fromUs)) counts.opened++;
  }
  const texts = {
    opened: 'Accounts in the table that were opened during the month, and so show less than a month of use',
    closed: 'Accounts in the table that are closed now',
    later: 'Accounts that were opened after the month, and are not in the table',
  };
  return (['opened', 'closed', 'later'] as const).flatMap((key) =>
    counts[key] === 0 ? [] : `${texts[key]}: ${counts[key]}.`,
  );
}

function describeSpan(us: number): string {
  const unitUs = us < 120e6 ? 1e6 : us < 7_200e6 ? 60e6 : 3_600e6;
  return describeDuration(Math.ceil(us / unitUs) * unitUs);
}

/** `current` is the tariff in force now, and `billed` the last one of the exported month. */
function periodOf({ ledger: { billing, tariffs, wallUs }, use: { month } }: PilotMonth) {
  const endUs = startOfMonth(billing, month + 1);
  return {
    startUs: startOfMonth(billing, month),
    endUs,
    current: findTariff(tariffs, wallUs)!,
    billed: findTariff(tariffs, Math.min(wallUs, endUs - 1))!,
  };
}

/** `table` is the name of the table's file, in the scenario's folder. */
export function writeMembersScenario(pilot: PilotMonth, table: string): string {
  const { ledger, use, parameters } = pilot;
  const { current, billed } = periodOf(pilot);
  const name = toName(ledger.cluster);
  const about = [
    `The real use of ${name}'s members in ${formatMonth(ledger.billing, use.month)}.`,
    ...listCaveats(pilot),
  ];
  const sections = [
    comment(
      `Exported at ${formatTime(ledger.wallUs, 0)}. ${PERSONAL_DATA}`,
      'Not exported: nodes, incomes, debts, spending and governance.',
    ),
    [
      `scenario: ${name}-members`,
      'about: >-',
      ...indent(wrap(about.join(' '), ABOUT_COLUMNS)),
      'fidelity: aggregate',
      'duration: 1y',
      'include: [regions.yaml]',
    ],
    section('members', [`- file: ${JSON.stringify(table)}`]),
    writeEconomy(current, use),
    section('aggregate', billed === current ? [] : section('today', writePrices(billed))),
    section('parameters', [
      writeParameter('lifelineRequests', Math.min(parameters.lifelineRequests, current.lifelineRequests)),
      writeParameter('tariffRisePpm', parameters.tariffRisePpm),
    ]),
    writeService(name),
  ];
  return `${sections.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')}\n`;
}

function writePrices(tariff: Tariff): string[] {
  return [
    `fixed: ${writeAmount(tariff.fixedMicros, currencyCodeOf(tariff))}`,
    `lifeline: ${tariff.lifelineRequests}`,
    ...writeBlocks(tariff),
  ];
}

function writeEconomy(tariff: Tariff, use: MonthlyUse): string[] {
  const amount = (micros: number): string => writeAmount(micros, currencyCodeOf(tariff));
  return section('economy', [
    ...writePrices(tariff),
    `prepaid: ${commonPrepaidOf(use)}`,
    `renewal: ${writeShare(tariff.renewalPpm)}`,
    `jobs: ${writeShare(tariff.jobsPpm)}`,
    `levy: ${writeShare(tariff.levyPpm)}`,
    '# Assumed: the mean value of an answer, which decides how members respond to other prices.',
    `people: { worth: ${amount(WORTH_COINS * minorUnitOf(tariff.currency))} }`,
    '# Add your monthly costs, and the tariffs that you want to compare:',
    `# spending: [{ at: 0s, every: 1mo, for: operations, amount: ${amount(use.fixedMicros)} }]`,
    '# tariffs:',
    `#   other: { from: 3mo, fixed: ${amount(Math.floor(tariff.fixedMicros / 2))}, equalRevenue: blocks }`,
  ]);
}

/** The table holds only answered requests, so the nodes must be fast enough to answer all of them. */
function writeService(name: string): string[] {
  return [
    ...comment(
      'Assumed: one node that answers every request. To study capacity too, enter your own nodes and model.',
    ),
    'models: { assistant: { memory: 1GB, reads: 1000000000, writes: 1000000000 } }',
    ...section(
      'clusters',
      section(name, [
        'region: eu/fr # assumed, and without effect',
        ...section('nodes', [
          'gateway: { types: [gateway, index], trust: verified }',
          'compute: { types: [compute], trust: verified, gpuMemory: 2GB, models: [assistant], slots: 64 }',
        ]),
      ]),
    ),
  ];
}
