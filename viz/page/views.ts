import type { PageView } from './page-view.ts';
import { decisionsView } from './views/decisions/decisions-view.ts';
import { mapView } from './views/map/map-view.ts';
import { moneyView } from './views/money/money-view.ts';
import { requestsView } from './views/requests/requests-view.ts';

/** In tab order. The default view is the first one that has data. */
export const VIEWS: readonly PageView[] = [
  // One view per line.
  mapView,
  requestsView,
  decisionsView,
  moneyView,
];
