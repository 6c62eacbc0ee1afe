/** Passes a reply to the search of the gateway or bridge that awaits it. */
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import { pauseLimitUs } from '../schema/request-spec.ts';
import { endCrossing } from './bridge.ts';
import { abandonAttempt, abandonSender } from './cancellation.ts';
import { endSearch } from './gateway.ts';
import { onWorking } from './keep-alives.ts';
import type { Step } from './node.ts';
import { findSuspendedSearch, forgiveTimeout, resumeAttempt } from './pauses.ts';
import type { Search, Searcher } from './search-state.ts';
import {
  findWaitingSearch,
  onAgentStarted,
  onAnswer,
  onFound,
  onPiece,
  onRefused,
  onStalled,
} from './search.ts';

/** The replies that a search can wait for. */
export type SearchReply = Envelope<
  | typeof kinds.FOUND
  | typeof kinds.WORKING
  | typeof kinds.STALLED
  | typeof kinds.PIECE
  | typeof kinds.ANSWER
  | typeof kinds.AGENT_STATE
  | typeof kinds.REFUSED
>;

/** Handles a reply which shows that its sender is still working. */
export function receiveProgress(step: Step, envelope: SearchReply): void {
  if (receiveForSearch(step, envelope)) return;
  abandonSender(step, envelope);
  countRefusal(step.node, REFUSAL_LATE);
}

/** Returns false if no search is waiting for this envelope. */
export function receiveForSearch(step: Step, envelope: SearchReply): boolean {
  const { gateway, bridge } = step.node;
  if (gateway !== null) {
    const search = findSearch(gateway.searcher, envelope);
    if (search !== null) {
      const outcome = outcomeOf(step, gateway.searcher, search, envelope);
      endSearch(step, gateway, search, outcome);
      return true;
    }
  }
  if (bridge !== null) {
    for (const searcher of [bridge.outward, bridge.inward]) {
      const search = findSearch(searcher, envelope);
      if (search === null) continue;
      const outcome = outcomeOf(step, searcher, search, envelope);
      endCrossing(step, bridge, searcher, search, outcome, envelope.from);
      return true;
    }
  }
  return false;
}

function findSearch(searcher: Searcher, envelope: SearchReply): Search | null {
  return findWaitingSearch(searcher, envelope) ?? findSuspendedSearch(searcher, envelope);
}

/** Handles a reply to a suspended attempt. Returns true if it brings output, so that the attempt has been resumed. */
function resumesAttempt(step: Step, searcher: Searcher, search: Search, { kind }: SearchReply): boolean {
  const hasOutput = kind === kinds.PIECE || kind === kinds.ANSWER;
  if (hasOutput) {
    abandonAttempt(step, search);
    resumeAttempt(step, searcher, search);
  } else if (kind === kinds.REFUSED) search.paused = null;
  else search.paused!.peerLostAtUs = step.now.monoUs + pauseLimitUs(step.node.config.parameters);
  return hasOutput;
}

function outcomeOf(step: Step, searcher: Searcher, search: Search, envelope: SearchReply) {
  if (envelope.kind === kinds.REFUSED) forgiveTimeout(search, envelope);
  if (envelope.attempt !== search.attempt && !resumesAttempt(step, searcher, search, envelope)) return null;
  switch (envelope.kind) {
    case kinds.FOUND:
      return onFound(step, searcher, search, envelope);
    case kinds.WORKING:
      onWorking(step, searcher, search);
      return null;
    case kinds.STALLED:
      return onStalled(step, searcher, search);
    case kinds.PIECE:
      return onPiece(step, searcher, search, envelope);
    case kinds.ANSWER:
      return onAnswer(step.node, searcher, search, step.now, envelope);
    case kinds.AGENT_STATE:
      return onAgentStarted(searcher, search, envelope);
    default:
      return onRefused(step, searcher, search, envelope);
  }
}
