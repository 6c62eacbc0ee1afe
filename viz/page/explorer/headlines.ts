/** The explorer's headline figures. */
import { describeShare, hasTariffChoice, listWinners } from '../../explorer/decision.ts';
import { changeOf, directionOf, meanOf, metricOf, shiftOf, valueOf } from '../../explorer/effects.ts';
import { nameMetric } from '../../explorer/findings.ts';
import type { PairedRuns } from '../../explorer/plan.ts';
import { formatSigned } from '../../figures/chart.ts';
import { capitalize } from '../../figures/names.ts';
import { leadWithShift } from '../../figures/shifts.ts';
import { element } from '../elements.ts';

/** Names the tariff with which most runs end. A scenario without a choice of tariffs has no such card. */
export function winnerCards(runs: PairedRuns): HTMLElement[] {
  if (!hasTariffChoice(runs)) return [];
  const { baseline, chosen } = runs;
  const [[usual], [winner]] = [baseline, chosen].map(listWinners);
  const isChanged = usual.label !== winner.label;
  const name = element(isChanged ? 'span' : 'strong', isChanged ? 'change' : '', capitalize(winner.label));
  const note = describeShare(winner, chosen.length) + (isChanged ? `; baseline: ${usual.label}` : '');
  const card = element(
    'div',
    'card winner',
    element('h2', '', 'Winning tariff'),
    element('p', '', name),
    element('p', 'muted', note),
  );
  card.dataset['test'] = 'winner';
  return [card];
}

/** Shows a metric's mean and its change. The colour does not judge the change, because readers' goals differ. */
export function headlineCard(name: string, runs: PairedRuns): HTMLElement {
  const { title, format } = nameMetric(name);
  const [before, after] = [runs.baseline, runs.chosen].map((own) => format(meanOf(own, name)));
  const metric = metricOf(runs.baseline, name);
  const change = changeOf(runs, (run) => valueOf(run, name));
  // A narrow card would otherwise break inside the unit.
  const figure = element('p', 'figure', element('b', '', after.replaceAll('\u00a0', ' ')));
  const shift = shiftOf([runs.baseline, runs.chosen], name);
  let note = `baseline ${before}`;
  if (runs.chosen === runs.baseline) note = 'baseline';
  else if (shift !== undefined && shift.from > 0) {
    // The changed denominator comes first, and takes the highlight from the figure's own change.
    const percent = formatSigned(Math.round(100 * (shift.to / shift.from - 1)));
    figure.replaceChildren(
      element('span', 'change', `${shift.per} ${percent}\u00a0%`),
      element('br', ''),
      element('strong', '', after),
    );
  } else if (change?.every((one) => one === 0)) note = 'no change';
  else if (change !== null) {
    const isClear = directionOf(change) !== 0;
    const amount = `${formatSigned(change[0])}${metric?.unit === '%' ? '\u00a0points' : ''}`;
    figure.append(' ', element('span', isClear ? 'change' : 'muted', amount));
    if (!isClear) note += '; runs disagree';
  }
  const card = element('div', 'card', element('h2', '', title), figure, element('p', 'muted', note));
  card.title = leadWithShift(shift, metric?.meaning ?? '');
  return card;
}
