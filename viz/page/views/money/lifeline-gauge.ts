import type { LifelineDay } from '../../../data/money.ts';
import { roundPercent } from '../../../words/shares.ts';
import type { ChartData } from '../../download/downloads.ts';
import { offscreenSvg, type Figure } from '../../download/standalone-svg.ts';
import { element, textOf } from '../../elements.ts';
import { formatNumber } from '../../../../formats/quantity-text.ts';

/** The percentage of lifeline requests that should start within 5 s. */
const TARGET = 99;
const BEGUN = 'of lifeline requests started within 5 s';
const REFUSED = 'of other requests were rejected due to overload';

/** Draws two meters that show whether lifeline requests had priority over other requests on a day. */
export function drawGauge(day: LifelineDay): HTMLElement[] {
  const { lifelines, begunSoon, others, othersRefused } = day;
  return [
    lifelines === 0
      ? textOf('message', 'No lifeline request completed on this day.')
      : drawMeter('begun', BEGUN, begunSoon, lifelines, TARGET),
    others === 0
      ? textOf('message', 'No other request completed on this day.')
      : drawMeter('refused', REFUSED, othersRefused, others),
  ];
}

function drawMeter(name: string, what: string, count: number, of: number, target?: number): HTMLElement {
  const share = (100 * count) / of;
  const rounded = roundPercent(share, target);
  const meter = element('div', `meter ${name}`);
  meter.dataset['test'] = `meter-${name}`;
  const bar = element('div', 'bar-of');
  bar.role = 'meter';
  bar.ariaValueNow = String(rounded);
  bar.ariaValueText = `${rounded} %`;
  bar.ariaLabel = what;
  const filled = document.createElement('span');
  filled.style.width = `${share}%`;
  bar.append(filled);
  if (target !== undefined) {
    const mark = textOf('target', '');
    mark.style.left = `${target}%`;
    mark.title = `Target: ${target} %`;
    bar.append(mark);
  }
  const counts = textOf('counts', `${formatNumber(count)} of ${formatNumber(of)}`);
  meter.append(textOf('share', `${rounded} %`), textOf('what', what), counts, bar);
  return meter;
}

/** Draws the meters as SVG, because those on the page are HTML. */
export function gaugeFigure(day: LifelineDay | undefined, subtitle: string): Figure {
  const width = 480;
  const rowHeight = 40;
  const meters =
    day === undefined
      ? []
      : [
          {
            what: BEGUN,
            count: day.begunSoon,
            of: day.lifelines,
            colour: 'var(--series-cluster)',
            target: TARGET,
          },
          { what: REFUSED, count: day.othersRefused, of: day.others, colour: 'var(--series-overloaded)' },
        ].filter(({ of }) => of > 0);
  const svg = offscreenSvg(width, rowHeight * meters.length).style('fill', 'var(--ink)');
  meters.forEach(({ what, count, of, colour, target }, i) => {
    const row = svg.append('g').attr('transform', `translate(0,${i * rowHeight})`);
    const share = roundPercent((100 * count) / of, target);
    row
      .append('text')
      .attr('y', 13)
      .text(`${share} % ${what} (${formatNumber(count)} of ${formatNumber(of)})`);
    row.append('path').attr('d', `M0,20h${width}v10H0z`).style('fill', 'var(--edge)');
    row
      .append('path')
      .attr('d', `M0,20h${(width * count) / of}v10H0z`)
      .style('fill', colour);
    if (target !== undefined) row.append('path').attr('d', `M${(width * target) / 100},17h2v16h-2z`);
  });
  const legend = [
    { label: 'lifeline requests', colour: 'var(--series-cluster)' },
    { label: 'other requests', colour: 'var(--series-overloaded)' },
    { label: `target: ${TARGET} %`, colour: 'var(--ink)', path: 'M-1,-7h2v14h-2z' },
  ];
  return { title: 'Lifelines', subtitle, svg: svg.node()!, legend };
}

export function gaugeData(days: readonly LifelineDay[]): ChartData {
  return {
    columns: [
      'cluster',
      'from_s',
      'lifeline_requests',
      'started_within_5_s',
      'other_requests',
      'others_rejected',
    ],
    rows: days.map((day) => [
      day.cluster,
      day.fromUs / 1e6,
      day.lifelines,
      day.begunSoon,
      day.others,
      day.othersRefused,
    ]),
  };
}
