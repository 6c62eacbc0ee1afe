import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { onResendPieces } from '../inference/job-pieces.ts';
import { onCancelJob } from '../inference/stopping.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import type { Now } from '../kernel/time.ts';
import { endCrossing } from '../requests/bridge.ts';
import { abandoned, cancelSearch, findSearchOfSender } from '../requests/cancellation.ts';
import { onUserCancel } from '../requests/gateway.ts';
import { sendToAwaitedPeer } from '../requests/search-state.ts';
import { NOBODY } from '../kernel/peers.ts';
import { RESEND, type Cancel } from '../schema/kinds.ts';
import type { Node } from './node-state.ts';

/** Routes a CANCEL to the role that holds the request. Only the peer that sent the request may cancel it. */

export function receiveCancel(node: Node, now: Now, out: Outbox, envelope: Envelope): void {
  const { gateway, bridge, compute } = node;
  if (compute !== null && onCancelJob(node, compute.jobs, out, envelope)) return;
  for (const searcher of bridge === null ? [] : [bridge.outward, bridge.inward]) {
    const search = findSearchOfSender(searcher, envelope);
    if (search === null) continue;
    const { isAbandoned } = envelope.body as Cancel;
    const outcome = isAbandoned === true ? abandoned(search) : cancelSearch(node, search, out);
    endCrossing(node, bridge!, now, searcher, search, out, outcome);
    return;
  }
  if (gateway !== null && envelope.from === envelope.origin) onUserCancel(node, gateway, now, out, envelope);
  else countRefusal(node, REFUSAL_LATE);
}

export function receiveResend(node: Node, out: Outbox, envelope: Envelope): void {
  const { bridge, compute } = node;
  if (compute !== null && onResendPieces(node, compute.jobs, out, envelope)) return;
  const search =
    bridge && (findSearchOfSender(bridge.outward, envelope) ?? findSearchOfSender(bridge.inward, envelope));
  if (search === null || search.asked === NOBODY || search.isFinding) countRefusal(node, REFUSAL_LATE);
  else sendToAwaitedPeer(node, out, search, RESEND, envelope.body);
}
