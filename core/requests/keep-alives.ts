/** Sends and receives the keep-alives of a gateway's or bridge's open searches. */
import { KeepAlives } from '../base/keep-alives.ts';
import { NEVER_US } from '../kernel/time.ts';
import { WAITING } from '../schema/kinds.ts';
import { STAGE_FEDERATION } from '../schema/outcomes.ts';
import { noteRoundTrip } from './breaker.ts';
import { repeatCancel } from './cancellation.ts';
import type { Step } from './node.ts';
import { dropSuspended } from './pauses.ts';
import { prolongWait, type Search, type Searcher } from './search-state.ts';

export function onWorking(step: Step, searcher: Searcher, search: Search): void {
  if (search.isFinding) return;
  repeatCancel(step, search);
  if (search.askedUs > 0) noteRoundTrip(searcher.targets, search.asked, step.now.monoUs - search.askedUs);
  search.askedUs = 0;
  // A bridge acknowledges a request before it has found a node for it.
  if (search.stage !== STAGE_FEDERATION) dropSuspended(search);
  prolongWait(step, searcher, search);
}

/** Sends keep-alives to the callers of the open searches and to the peers that they wait for, every `workingUs`. */
export function onSearcherAlarm(step: Step, searcher: Searcher): void {
  const { node, now, out } = step;
  if (now.monoUs < searcher.nextWorkingUs) return;
  if (searcher.searches.size === 0) {
    searcher.nextWorkingUs = NEVER_US;
    return;
  }
  searcher.nextWorkingUs = now.monoUs + node.config.parameters.workingUs;
  const keepAlives = new KeepAlives(step);
  for (const { asker, origin, originBoot, n, askerAttempt } of searcher.searches.entries())
    keepAlives.add(asker, { origin, originBoot, n, attempt: askerAttempt, ahead: 0 });
  keepAlives.flush();
  for (const peer of searcher.inFlight.keys())
    if (peer !== node.self) out.send(WAITING, node.self, peer, node.self, node.bootCount, 0, 0, {});
}
