import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { onResendPieces } from '../inference/job-pieces.ts';
import { onCancelJob } from '../inference/stopping.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { endCrossing } from './bridge.ts';
import { abandonSearch, cancelSearch, findCrossingOfSender, findSearchOfSender } from './cancellation.ts';
import { onUserCancel } from './gateway.ts';
import { sendToAwaitedPeer } from './search-state.ts';
import { NOBODY } from '../kernel/peers.ts';
import { RESEND, type CANCEL } from '../schema/kinds.ts';
import type { Step } from './node.ts';

/** Routes a CANCEL to the role that holds the request. Only the peer that sent the request may cancel it. */
export function receiveCancel(step: Step, envelope: Envelope<typeof CANCEL>): void {
  const { gateway, bridge, compute } = step.node;
  if (compute !== null && onCancelJob(step, compute.jobs, envelope)) return;
  for (const searcher of bridge === null ? [] : [bridge.outward, bridge.inward]) {
    const search = findSearchOfSender(searcher, envelope);
    if (search === null) continue;
    const { isAbandoned } = envelope.body;
    const outcome = isAbandoned === true ? abandonSearch(step, search) : cancelSearch(step, search);
    endCrossing(step, bridge!, searcher, search, outcome);
    return;
  }
  if (gateway !== null && envelope.from === envelope.origin) onUserCancel(step, gateway, envelope);
  else countRefusal(step.node, REFUSAL_LATE);
}

export function receiveResend(step: Step, envelope: Envelope<typeof RESEND>): void {
  const { compute } = step.node;
  if (compute !== null && onResendPieces(step, compute.jobs, envelope)) return;
  const search = findCrossingOfSender(step.node, envelope);
  if (search === null || search.asked === NOBODY || search.isFinding) countRefusal(step.node, REFUSAL_LATE);
  else sendToAwaitedPeer(step, search, RESEND, envelope.body);
}
