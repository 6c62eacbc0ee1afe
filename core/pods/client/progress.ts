/** Keeps a request at its host while its bytes are moving, and tells the user if they still are at the deadline (R5.2-5). */
import type { Header } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { because, type Reason } from '../../wording/reason.ts';
import type { Step } from '../node.ts';
import { AT_HOST, type PendingRequest } from './state.ts';

/** Restarts the timeout. A host that has already timed out in this round counts too, because its reply is still accepted. */
export function noteProgress({ node, now }: Step, { origin, originBoot, n }: Header, host: Peer): void {
  const pending = node.podClient?.pending;
  const request = pending?.get(origin, originBoot, n);
  if (request?.stage !== AT_HOST || !request.tried.includes(host)) return;
  request.movingUntilUs = now.monoUs + node.config.parameters.podSilenceUs;
  pending!.deadlines.set(request.key, Math.min(request.dueUs, request.movingUntilUs));
}

/** Returns the reason for a request that has run out of time: `otherwise`, unless its bytes are still moving. */
export function explainExpiry({ movingUntilUs }: PendingRequest, now: Now, otherwise: Reason): Reason {
  return now.monoUs < movingUntilUs ? because('transfer-in-progress') : otherwise;
}
