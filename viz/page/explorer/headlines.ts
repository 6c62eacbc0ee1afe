/** The explorer's headline figures. */
import { changeOf, directionOf, meanOf, metricOf, valueOf } from '../../explorer/effects.ts';
import { nameMetric } from '../../explorer/findings.ts';
import type { PairedRuns } from '../../explorer/plan.ts';
import { formatSigned } from '../../figures/chart.ts';
import { element } from '../elements.ts';

/** Shows a metric's mean and its change. The colour does not judge the change, because readers' goals differ. */
export function headlineCard(name: string, runs: PairedRuns): HTMLElement {
  const { title, format } = nameMetric(name);
  const [before, after] = [runs.baseline, runs.chosen].map((own) => format(meanOf(own, name)));
  const metric = metricOf(runs.baseline, name);
  const change = changeOf(runs, (run) => valueOf(run, name));
  const figure = element('p', 'figure', element('b', '', after));
  let note = `baseline ${before}`;
  if (runs.chosen === runs.baseline) note = 'baseline';
  else if (change?.every((one) => one === 0)) note = 'no change';
  else if (change !== null) {
    const isClear = directionOf(change) !== 0;
    const amount = `${formatSigned(change[0])}${metric?.unit === '%' ? '\u00a0points' : ''}`;
    figure.append(' ', element('span', isClear ? 'change' : 'muted', amount));
    if (!isClear) note += '; runs disagree';
  }
  const card = element('div', 'card', element('h2', '', title), figure, element('p', 'muted', note));
  card.title = metric?.meaning ?? '';
  return card;
}
