/** The tables of a run's tariffs and of its members' votes. Each opens on the deciding one. */
import type { AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { ASSEMBLY_HEADER, explainAssemblyTables, listAssemblyTables } from '../../figures/assembly-tables.ts';
import { describeBasis } from '../../figures/bill-basis.ts';
import {
  BILLS_HEADER,
  describePrices,
  explainBills,
  listBillRows,
  orderTariffs,
} from '../../figures/bills.ts';
import { explainIncomes } from '../../figures/incomes.ts';
import { listSplits } from '../../figures/tariff-decision.ts';
import { element } from '../elements.ts';
import { tableOf } from './parts.ts';

interface Option {
  readonly title: string;
  readonly rows: string[][];
  readonly notes?: readonly string[];
}

/** Returns a card that shows one of several tables at a time, or no card if there is none. */
function cardsOf(
  title: string,
  subject: string,
  header: readonly string[],
  options: readonly Option[],
  explanation: string,
): HTMLElement[] {
  if (options.length === 0) return [];
  const select = element('select', '', ...options.map((one) => element('option', '', one.title)));
  const shown = element('div', 'cards');
  const show = (): void => {
    const { rows, notes = [] } = options[select.selectedIndex];
    const [, ...table] = tableOf(title, header, rows).children;
    shown.replaceChildren(...notes.map((note) => element('p', '', note)), ...table);
  };
  select.addEventListener('change', show);
  show();
  const picker = element('label', 'picker', subject, select);
  return [
    element(
      'div',
      'card amounts',
      element('h3', '', title),
      picker,
      shown,
      element('p', 'muted', explanation),
    ),
  ];
}

export function assemblyCards(run: AggregateResult): HTMLElement[] {
  const title = `How the members voted (seed ${run.seed})`;
  return cardsOf(
    title,
    'Vote',
    ASSEMBLY_HEADER.with(0, 'voters'),
    listAssemblyTables(run),
    explainAssemblyTables(run),
  );
}

export function billCards(run: AggregateResult): HTMLElement[] {
  const { tariffChoices = [], currency, seed } = run;
  const options = tariffChoices
    .toSorted((a, b) => Number(a.adopted === null) - Number(b.adopted === null))
    .flatMap((choice) =>
      orderTariffs(choice).map((tariff) => {
        const { cluster, today, adopted } = choice;
        const { name, equalRevenue: found } = tariff;
        return {
          title: `${cluster}: ${name}${name === adopted?.name ? ' (adopted)' : ''}`,
          rows: listBillRows(tariff, listSplits(run)),
          notes: [
            `Today: ${describePrices(today, currency)}.`,
            `“${name}”: ${describePrices(tariff, currency)}. ${found?.text ?? ''}`,
            describeBasis([tariff], currency),
          ],
        };
      }),
    );
  return cardsOf(
    `Bills compared with today's tariff, at today's use (seed ${seed})`,
    'Tariff',
    BILLS_HEADER.with(0, 'who'),
    options.filter(({ rows }) => rows.length > 0),
    `${explainBills(currency)} ${explainIncomes(run)}`,
  );
}
