/** The page that a board reads before its vote on a tariff. */
import { billChart } from '../../figures/bill-chart.ts';
import { formatCents, formatChange } from '../../figures/bills.ts';
import type { Board, BoardCluster, BoardTariff } from '../../figures/board.ts';
import { element } from '../elements.ts';
import { showCharts } from './chart-card.ts';
import { openingOf } from './opening.ts';
import { listOf, sectionOf, tableOf } from './parts.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

export function showBoard(root: HTMLElement, board: Board): void {
  const { scenario, about, clusters, notes } = board;
  document.title = `${scenario}: who would pay what`;
  const header = element('header', '', element('h1', '', document.title), element('p', 'muted', about));
  root.append(header);
  for (const cluster of clusters) {
    const opening = openingOf(cluster.opening);
    if (clusters.length === 1) header.append(opening);
    else root.append(element('section', '', element('h2', '', cluster.name), opening));
    for (const tariff of cluster.tariffs) showTariff(root, board, cluster, tariff);
    if (cluster.notes.length > 0) root.append(listOf(cluster.notes, 'notes'));
  }
  root.append(sectionOf('assumptions', 'How to read this page', listOf(notes, 'lead')));
}

function showTariff(root: HTMLElement, board: Board, cluster: BoardCluster, tariff: BoardTariff): void {
  const { scenario, currency, clusters } = board;
  const { name, isAdopted, prices, payers, everyone, splits } = tariff;
  const place = clusters.length === 1 ? '' : ` in ${cluster.name}`;
  const terms = Object.entries({ Today: cluster.todaysPrices, 'This tariff': prices, 'Who pays': payers });
  const section = element(
    'section',
    '',
    element('h2', '', `The tariff “${name}”${place}${isAdopted ? ' (adopted in the simulation)' : ''}`),
    element(
      'dl',
      'card',
      ...terms.flatMap(([term, text]) => [element('dt', '', term), element('dd', '', text)]),
    ),
  );
  root.append(section);
  if (everyone === null) return;
  const rows = [...splits.flatMap((one) => one.rows), everyone].map(({ label, members, before, after }) => [
    label,
    formatFigure(members),
    formatCents(before),
    formatCents(after),
    formatChange(after - before),
  ]);
  const charts = element('div', 'cards beside');
  const table = tableOf(
    `Mean bill in ${currency} a month`,
    ['Who', 'Members', 'Today', 'New bill', 'Change'],
    rows,
  );
  table.classList.add('amounts');
  section.append(charts, table);
  showCharts(
    charts,
    splits.map((one) => billChart(one.split, one.rows, currency)),
    { fileStem: `${scenario}-${name}`, caption: `${scenario}, tariff ${name}${place}` },
  );
}
