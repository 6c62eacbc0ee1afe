/** The page that a board reads before its vote on a tariff. */
import { billChart } from '../../figures/bill-chart.ts';
import { formatCents, formatChange } from '../../figures/bills.ts';
import type { BoardTable } from '../../figures/board-table.ts';
import type { Board, Breakdown } from '../../figures/board.ts';
import { element } from '../elements.ts';
import { showCharts } from './chart-card.ts';
import { listOf, sectionOf, wholeTableOf } from './parts.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

export function showBoard(root: HTMLElement, board: Board): void {
  const { scenario, about, clusters, notes } = board;
  document.title = `${scenario}: who would pay what`;
  root.classList.add('board');
  root.append(element('header', '', element('h1', '', document.title), element('p', 'muted', about)));
  for (const cluster of clusters) {
    const { name, atTodaysUse, withResponse, outlook, breakdowns } = cluster;
    const place = clusters.length === 1 ? '' : `${name}: `;
    for (const [id, table] of Object.entries({ comparison: atTodaysUse, response: withResponse, outlook }))
      if (table !== null) root.append(tariffSection(id, table, place));
    for (const breakdown of breakdowns) showBreakdown(root, board, breakdown, place);
    if (cluster.notes.length > 0) root.append(listOf(cluster.notes, 'notes'));
  }
  root.append(sectionOf('assumptions', 'How to read this page', listOf(notes, 'remarks')));
}

function tariffSection(
  id: string,
  { title, lead, header, rows, notes }: BoardTable,
  place: string,
): HTMLElement {
  const table = wholeTableOf(
    place + title,
    ['Tariff', ...header],
    rows.map(({ name, detail, cells }) => [
      element('div', '', element('strong', '', name), element('div', 'muted', detail)),
      ...cells,
    ]),
  );
  const section = element(
    'section',
    '',
    element('h2', '', place + title),
    element('p', '', lead),
    element('div', `card amounts tariffs ${id}`, table),
  );
  if (notes.length > 0) section.append(listOf(notes, 'remarks'));
  section.dataset['test'] = id;
  return section;
}

function showBreakdown(root: HTMLElement, board: Board, breakdown: Breakdown, place: string): void {
  const { scenario, currency } = board;
  const { name, everyone, splits } = breakdown;
  const rows = [...splits.flatMap((one) => one.rows), everyone].map(({ label, members, before, after }) => [
    label,
    formatFigure(members),
    formatCents(before),
    formatCents(after),
    formatChange(after - before),
  ]);
  const title = `${place}Who would pay what under “${name}”`;
  const table = wholeTableOf(title, ['Who', 'Members', 'Today', 'New bill', 'Change'], rows);
  const charts = element('div', 'cards beside');
  root.append(
    element(
      'section',
      '',
      element('h2', '', title),
      element('p', '', `Mean bills in ${currency} a month, at today's use.`),
      element('div', 'card amounts', table),
      charts,
    ),
  );
  showCharts(
    charts,
    splits.map((one) => billChart(one.split, one.rows, currency, `“${name}” at today's use`)),
    { fileStem: `${scenario}-${name}`, caption: `${scenario}, ${place}tariff ${name}` },
  );
}
