import { element } from '../../elements.ts';
import type { PageView } from '../../page-view.ts';
import { MetricPanel } from './metric-panel.ts';

/** The Metrics view: one metric over time, with a line for each cluster. */
export const metricsView: PageView = {
  id: 'metrics',
  label: 'Metrics',
  isFor: () => true,
  mount: (place) => {
    const section = element('section', 'metrics-view');
    section.ariaLabel = 'Metrics';
    place.main.append(section);
    new MetricPanel(place, section, { option: 'metric' });
  },
};
