import type { LegendEntry } from './download/standalone-svg.ts';
import { element } from './elements.ts';
import './chart-legend.css';

/** Draws the legend of a chart on the page, from the same entries as its download. */
export function drawLegend(entries: readonly LegendEntry[]): HTMLElement {
  const items = entries.map(({ label, colour = 'transparent', shape = 'box' }) => {
    const sample = element('i', `sample-${shape}`);
    sample.style.color = colour;
    return element('li', '', sample, label);
  });
  return element('ul', 'chart-legend', ...items);
}
