/** Tables of who voted how in a members' assembly, and why, for the terminal and the pages. */
import { groups } from 'd3-array';
import { sumsOver, type AssemblyRecord } from '../../sim/aggregate/records.ts';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import { labelOfTariff } from '../../sim/aggregate/tariff-name.ts';
import { explainIncomes, hasIncomes } from './incomes.ts';
import { findDecidingVote } from './bills.ts';

export const ASSEMBLY_HEADER = ['', 'members', 'old bill', 'new bill', 'gain', 'yes', 'no'];

const COUNT = new Intl.NumberFormat('en');
const USE = ['use 1 (lightest)', 'use 2', 'use 3', 'use 4', 'use 5 (heaviest)'];

interface AssemblyTable {
  readonly title: string;
  readonly rows: string[][];
  /** Set for the vote that adopted the cluster's last tariff, or for the best supported one if today's tariff stays. */
  readonly isDeciding: boolean;
}

export function explainAssemblyTables(run: AggregateResult): string {
  return `Bills and gains are forecast means in ${run.currency} a month, for the members at the vote. The old bill is that of the rival tariff. A gain also counts the value of answers won or forgone. Yes and no count members, whatever their weights.${hasIncomes(run) ? ` ${explainIncomes(run)}` : ''}`;
}

/** Returns one table for each vote. The deciding votes come first. */
export function listAssemblyTables(run: AggregateResult): AssemblyTable[] {
  const votes = groups(
    run.assembly ?? [],
    (one) => `${one.cluster}, month ${one.month}: ${one.proposal} against ${labelOfTariff(one.rival)}`,
  );
  const deciding = (run.tariffChoices ?? []).flatMap((choice) => findDecidingVote(choice) ?? []);
  const tables = votes.map(([title, all]) => {
    const [{ cluster, proposal }] = all;
    const withIncome = hasIncomes(run) ? all : [];
    const byGroup = groups(all, ({ group }) => (group === '' ? 'unnamed users' : `group ${group}`));
    const rows = [
      ...USE.flatMap((label, i) =>
        rowOf(
          label,
          all.filter(({ useQuintile }) => useQuintile === i + 1),
        ),
      ),
      ...rowOf(
        'poorest 20 %',
        withIncome.filter(({ quintile }) => quintile === 1),
      ),
      ...rowOf(
        'richest 20 %',
        withIncome.filter(({ quintile }) => quintile === 5),
      ),
      ...(byGroup.length > 1 ? byGroup : []).flatMap(([label, own]) => rowOf(label, own)),
      ...rowOf('all', all),
    ];
    return {
      title,
      rows,
      isDeciding: deciding.some((one) => one.body === cluster && one.proposal === proposal),
    };
  });
  return tables.sort((a, b) => Number(b.isDeciding) - Number(a.isDeciding));
}

/** Returns no row if there are no such members. */
function rowOf(label: string, records: readonly AssemblyRecord[]): string[][] {
  if (records.length === 0) return [];
  const sum = sumsOver(records);
  const mean = (total: number): string => (total / sum('members')).toFixed(2);
  const row = [
    label,
    COUNT.format(sum('members')),
    mean(sum('billsBefore')),
    mean(sum('billsAfter')),
    (sum('gain') > 0 ? '+' : '') + mean(sum('gain')),
    COUNT.format(sum('yes')),
    COUNT.format(sum('no')),
  ];
  return [row];
}
