import { counted, formatPercent } from '../../../formats/quantity-text.ts';
import type { DebtReport } from '../../../sim/people/economy/creditors.ts';
import { findDebtRefusals, type FailureGroup } from '../../data/failures.ts';
import { describeMonthLength, formatMoney } from '../../words/money.ts';
import { labelOfCluster } from '../../words/sentences.ts';
import type { Evidence } from './evidence.ts';
import { exampleLink } from './requests.ts';
import { clusterLink, listOf, say, timeLink, type Phrase, type Topic } from '../sentence.ts';

/** A gap between refusals that is shorter than this does not count as a pause. */
const PAUSE_US = 5_000_000;

/** Describes requests that were refused because one cluster did not pay another. */
export function debtTopic(evidence: Evidence): Topic | null {
  const { header, summary } = evidence;
  const refusals = findDebtRefusals(evidence.failures);
  if (refusals === undefined) return null;
  const { count, clusters, firstUs, lastUs } = refusals;
  const debt = summary?.debts?.find(
    ({ debtor, micros, paidUs, paidMicros }) =>
      clusters.includes(debtor) && ((paidUs ?? Infinity) > firstUs || paidMicros < micros),
  );
  const debtors = listOf(clusters.map((name) => clusterLink(header, name, 'money')));
  const creditor = debt === undefined ? 'another cluster' : clusterLink(header, debt.creditor, 'money');
  const refused = {
    text: counted(count, 'request'),
    view: 'requests',
    options: { outcome: refusals.outcome },
  };
  return {
    matter: 'loss',
    guarantees: ['debtors-warned', 'settlements-true', 'bills-true'],
    what: say`Between ${timeLink(firstUs)} and ${timeLink(lastUs)}, ${creditor} refused ${refused} from users in ${debtors} because of unpaid bills (e.g. ${exampleLink(refusals)}), and served only their free daily requests.`,
    why: debt === undefined ? [] : [explainDebt(evidence, debt), describeSequel(evidence, debt, refusals)],
    opening: {
      view: 'money',
      atUs: firstUs,
      ...(debt === undefined ? {} : { options: { cluster: debt.creditor } }),
    },
  };
}

/** Explains how a bill arose and why it stayed open. */
function explainDebt({ header }: Evidence, debt: DebtReport): Phrase {
  const { currency, micros, issuedUs, levyMicros } = debt;
  const [creditor, debtor] = [debt.creditor, debt.debtor].map((name) => labelOfCluster(header, name));
  const amount = (some: number): string => `${formatMoney(some)} ${currency}`;
  const bill = say`the bill of ${amount(micros)} issued at ${timeLink(issuedUs)}`;
  const billing = `${creditor} bills ${debtor} for serving its users`;
  return levyMicros === null
    ? say`${billing}, and ${debtor} did not settle ${bill} in time.`
    : say`${billing} and had agreed to cover these bills from a solidarity levy on its own subscribers, but the levy held only ${amount(levyMicros)}, too little for ${bill}, so ${debtor} remained in debt.`;
}

/** Says whether the bill was paid, and whether full service resumed. Only a payment lifts the limit. */
function describeSequel(evidence: Evidence, debt: DebtReport, { outcome, lastUs }: FailureGroup): Phrase {
  const { header, summary, frames, failures } = evidence;
  const { creditor, debtor, currency, micros, paidUs, paidMicros } = debt;
  if (paidUs === null) return say`That bill was never paid, so full service never resumed.`;
  const part = paidMicros < micros ? ` only in part (${formatMoney(paidMicros)} ${currency})` : '';
  const paid = say`That bill was paid${part} at ${timeLink(paidUs)}`;
  if (lastUs < paidUs + PAUSE_US) return say`${paid}, and the refusals stopped.`;
  // Frames count failures by error code, so they date the next refusal only if no other failure shares its code.
  const isDatable = failures.requests.filter((group) => group.outcome === outcome).length === 1;
  const nextUs = frames.find(
    ({ timeUs, outcomes }) => timeUs > paidUs + 1_000_000 && outcomes[outcome] > 0,
  )?.timeUs;
  const pause =
    isDatable && nextUs !== undefined && nextUs >= paidUs + PAUSE_US
      ? say`and the refusals stopped until ${timeLink(nextUs - header.periodUs)}`
      : say`but there were further refusals`;
  const bills = summary!.debts!.filter((one) => one.debtor === debtor && one.creditor === creditor);
  const later = bills.find((one) => one.paidUs !== null && one.paidUs >= lastUs);
  if (later !== undefined) return say`${paid}, ${pause}; a payment at ${timeLink(later.paidUs!)} ended them.`;
  const isOwed = bills.some((one) => one.paidUs === null);
  return say`${paid}, ${pause}; ${isOwed ? 'a later bill was never paid, so service' : 'service then'} stayed limited until the run ended.`;
}

/** Describes the finances of the cluster that charged the most, and what its users could afford. */
export function moneyTopic({ header, summary, endUs }: Evidence): Topic | null {
  const all = summary?.money ?? [];
  const sumOf = (cluster: string, of: (month: (typeof all)[number]) => number): number =>
    all.reduce((sum, month) => sum + (month.cluster === cluster ? of(month) : 0), 0);
  const charged = (cluster: string): number => sumOf(cluster, ({ chargedMicros }) => chargedMicros);
  const [cluster] = [...new Set(all.map((month) => month.cluster))].sort(
    (left, right) => charged(right) - charged(left),
  );
  if (cluster === undefined) return null;
  const months = all.filter((month) => month.cluster === cluster);
  const { currency, cashMicros } = months.at(-1)!;
  const amount = (micros: number): string => `${formatMoney(micros)} ${currency}`;
  const name = clusterLink(header, cluster, 'money');
  const cash =
    cashMicros === undefined
      ? ''
      : cashMicros < 0
        ? `, and ended the run with a cash deficit of ${amount(-cashMicros)}`
        : `, and ended the run with ${amount(cashMicros)} in cash`;
  const overpaid = sumOf(cluster, ({ overpaidMicros = 0 }) => overpaidMicros);
  const excess = overpaid === 0 ? '' : ` after paying suppliers ${amount(overpaid)} above market prices`;
  const quintiles = (summary?.fifths ?? []).filter((one) => one.cluster === cluster && one.people > 0);
  const length = describeMonthLength(months);
  const isSkipping = quintiles.some(({ forgone }) => forgone > 0);
  const [poorest, richest] = [quintiles[0], quintiles.at(-1)!].map((one) =>
    one === undefined
      ? []
      : say`${formatPercent(one.sharePpm, 1e6)} of their income${isSkipping ? ` and skipped ${counted(one.forgone, 'request')}` : ''}`,
  );
  const burden = say`poorest fifth of subscribers paid ${poorest}${isSkipping ? ' because of the price' : ''}; the richest fifth paid ${richest}.`;
  return {
    matter: 'money',
    guarantees: ['bills-true', 'books-balanced', 'lifelines-first'],
    what: say`In ${counted(months.length, 'billing month')}${length === null ? '' : ` (${length})`}, ${name} charged its subscribers ${amount(charged(cluster))}${cash}${excess}.`,
    ...(quintiles.length < 2
      ? { why: [] }
      : { why: [say`Its ${burden}`], brief: say`In ${name}, the ${burden}` }),
    opening: { view: 'money', atUs: Math.max(0, months.at(-2)?.fromUs ?? endUs), options: { cluster } },
  };
}
