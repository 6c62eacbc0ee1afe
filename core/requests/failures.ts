/** Keeps the cause of a node's refusal while a search tries other nodes, because the list of rejections only says "refused". */
import { INTERNAL, NO_CAPABLE_NODE, NOT_READY, type ErrorCode } from '../schema/outcomes.ts';
import { because, codeOf, type Reason } from '../wording/reason.ts';
import type { Search } from './search-state.ts';

export function recordFailure(search: Search, code: ErrorCode, detail: Reason): void {
  // A bridge that knows no provider says less than a local node that has failed.
  if (detail === '' || codeOf(detail) === 'no-reachable-node') return;
  if (code === NO_CAPABLE_NODE) search.failure = detail;
  // Unwrapped, the next hop would take this node for the one that is not ready.
  else if (code === NOT_READY || code === INTERNAL) search.failure = because('node-refused', detail);
}

/** Returns the detail for a search that ends with `code`: the recorded failure if it explains that code, or else `fallback`. */
export function detailOf({ failure }: Search, code: ErrorCode, fallback: Reason): Reason {
  return code === NO_CAPABLE_NODE && failure !== '' ? failure : fallback;
}

/** Removes a device's own error text, which may quote its input or name its files, from a reason that leaves the cluster. */
export function redactForExport(detail: Reason): Reason {
  if (typeof detail === 'string' || detail.code !== 'accelerator-error') return detail;
  return codeOf(detail.args[0]) === null ? because('accelerator-error', because('model-failed')) : detail;
}
