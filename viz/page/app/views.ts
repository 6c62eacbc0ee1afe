import type { PageView } from '../page-view.ts';
import { askView } from '../views/ask/ask-view.ts';
import { decisionsView } from '../views/decisions/decisions-view.ts';
import { mapView } from '../views/map/map-view.ts';
import { metricsView } from '../views/metrics/metrics-view.ts';
import { moneyView } from '../views/money/money-view.ts';
import { requestsView } from '../views/requests/requests-view.ts';
import { sequenceView } from '../views/sequence/sequence-view.ts';

/** In tab order. The default view is the first one that has data. */
export const VIEWS: readonly PageView[] = [
  // One view per line.
  mapView,
  requestsView,
  decisionsView,
  moneyView,
  metricsView,
  sequenceView,
  askView,
];
