/** Reads a node's reply as its recipient would. A reply that is no refusal may still say that the work is not done. */
import { KEY_SUBMITTED } from '../../../core/economy/api-keys/api-keys.ts';
import { USES_PAGE } from '../../../core/economy/usage/queries.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { LEFT, PENDING, POD_DELETED, POD_WRITTEN, REFUSED } from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { codeOf, explain, type Reason, type ReasonCode } from '../../../core/wording/reason.ts';

export interface Result {
  readonly outcome: string;
  /** The reason for an outcome other than `OK`, or ''. */
  readonly reason: Reason;
}

/** A node reports an order that a later order has replaced as OVERLOADED. */
const REPLACED: readonly (ReasonCode | null)[] = ['join-restarted', 'told-to-leave'];

/** `place` is the position of a document in a message that had several. */
export function readReply(envelope: Envelope, place: number): Result {
  const { kind, body } = envelope;
  if (kind === REFUSED) {
    const outcome = REPLACED.includes(codeOf(body.detail)) ? 'CANCELLED' : ERROR_CODES[body.code];
    return { outcome, reason: body.detail };
  }
  if (kind === PENDING) return { outcome: 'pending', reason: '' };
  const fault = 'faults' in body ? body.faults[place] : 'fault' in body ? body.fault : '';
  if (fault !== '') return { outcome: 'REJECTED', reason: fault };
  const shortfall = findShortfall(envelope);
  return { outcome: shortfall === '' ? 'OK' : 'partial', reason: shortfall };
}

/** Returns what a successful reply reports as not done, or ''. */
export function findShortfall({ kind, body }: Envelope): string {
  if (kind === POD_WRITTEN && body.isFragile) return 'only one host has stored the write';
  if (kind === POD_DELETED && !body.isCertified) return 'some hosts have not confirmed the deletion';
  if (kind === KEY_SUBMITTED && body.stored < body.needed)
    return `${body.stored} of the ${body.needed} required hosts have stored it`;
  if (kind === USES_PAGE && body.isIncomplete === true) return 'the gateway may lack some usage records';
  if (kind === LEFT && body.remaining?.length)
    return `the node left without handing over: ${body.remaining.map(explain).join('; ')}`;
  return '';
}
