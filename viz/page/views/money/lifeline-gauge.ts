import type { LifelineDay } from '../../../data/money.ts';
import { formatCount } from '../../../words/clock.ts';
import { roundPercent } from '../../../words/shares.ts';
import { element, textOf } from '../../elements.ts';

/** The percentage of lifeline requests that should start within 5 s. */
const TARGET = 99;

/** Draws two meters that show whether lifeline requests had priority over other requests on a day. */
export function drawGauge(day: LifelineDay): HTMLElement[] {
  const { lifelines, begunSoon, others, othersRefused } = day;
  return [
    lifelines === 0
      ? textOf('message', 'No lifeline request completed on this day.')
      : drawMeter('begun', 'of lifeline requests started within 5 s', begunSoon, lifelines, TARGET),
    others === 0
      ? textOf('message', 'No other request completed on this day.')
      : drawMeter('refused', 'of other requests were rejected due to overload', othersRefused, others),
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
  const counts = textOf('counts', `${formatCount(count)} of ${formatCount(of)}`);
  meter.append(textOf('share', `${rounded} %`), textOf('what', what), counts, bar);
  return meter;
}
