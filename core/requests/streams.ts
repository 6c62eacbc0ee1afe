import { refusal, type Outcome } from '../base/request-outcome.ts';
import type { Now } from '../kernel/time.ts';
import { MAX_KEPT_PIECES, PIECE, RESEND, type Piece } from '../schema/kinds.ts';
import { DEADLINE_EXCEEDED, UNKNOWN_OUTCOME } from '../schema/outcomes.ts';
import { MAX_STREAM_US, STREAM_STALL_US } from '../schema/request-spec.ts';
import type { Step } from './node.ts';
import { hasStreamed, SCOPE_ALL, sendToAwaitedPeer, type Search, type Stream } from './search-state.ts';
import { because, type Reason } from '../wording/reason.ts';
import { check } from '../kernel/check.ts';

/**
 * Streams at gateways and bridges (R5.3-5). A bridge forwards each piece as it arrives. A gateway reorders pieces,
 * drops duplicates and requests missing ones. Once a node has forwarded a piece, it does not retry the request.
 */

/** The shortest time between two RESENDs for one stream. */
const RESEND_EVERY_US = 500_000;

/** Handles a piece from the peer that the search is waiting for. Returns an outcome if the piece breaks the stream. */
export function takePiece(step: Step, search: Search, piece: Piece): Outcome | null {
  const { node, now, out } = step;
  const run = piece.run ?? 0;
  if (search.stream?.run !== run) {
    if (hasStreamed(search)) return brokenStream(search, MODEL_RESTARTED);
    search.stream = { run, untilUs: null, next: 0, early: [], resendUs: 0 };
  }
  const { stream } = search;
  const ready = search.scope === SCOPE_ALL ? putInOrder(stream, piece) : [piece];
  const { asker, origin, originBoot, n, askerAttempt } = search;
  for (const one of ready) out.send(PIECE, node.self, asker, origin, originBoot, n, askerAttempt, one);
  if (ready.length > 0) stream.untilUs ??= now.monoUs + MAX_STREAM_US;
  if (stream.untilUs !== null) search.deadlineUs = Math.min(stream.untilUs, now.monoUs + STREAM_STALL_US);
  if (stream.early.length > 0 && now.monoUs >= stream.resendUs) {
    stream.resendUs = now.monoUs + RESEND_EVERY_US;
    sendToAwaitedPeer(step, search, RESEND, { index: stream.next });
  }
  return null;
}

/** Returns the pieces that can be sent to the user now, and buffers a piece that has arrived early. */
function putInOrder(stream: Stream, piece: Piece): Piece[] {
  const { early } = stream;
  if (piece.index < stream.next || piece.index >= stream.next + MAX_KEPT_PIECES) return [];
  if (piece.index === stream.next && early.length === 0) {
    stream.next++;
    return [piece];
  }
  const place = early.findLastIndex(({ index }) => index <= piece.index);
  if (place < 0 || early[place].index < piece.index) early.splice(place + 1, 0, piece);
  const ready: Piece[] = [];
  for (; early.at(0)?.index === stream.next; stream.next++) ready.push(early.shift()!);
  return ready;
}

export const MODEL_RESTARTED = because('model-restarted');

/** Returns the outcome of an interrupted stream. The error is not definite, because the user has part of the answer. */
export function brokenStream(search: Search, cause: Reason): Outcome {
  return refusal(UNKNOWN_OUTCOME, because('stream-broke', cause), search.rejected);
}

/** Returns the outcome of a partly delivered stream that has stalled or exceeded its maximum duration. */
export function expiredStream(search: Search, now: Now): Outcome {
  check?.(
    'state-consistent',
    now.monoUs >= search.stream!.untilUs! - MAX_STREAM_US + STREAM_STALL_US,
    'a stream expires before it can have stalled',
  );
  const isTooLong = now.monoUs >= search.stream!.untilUs!;
  const detail = isTooLong ? because('stream-too-long') : because('stream-stalled');
  return refusal(DEADLINE_EXCEEDED, detail, search.rejected);
}
