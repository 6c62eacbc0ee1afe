import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { Digest } from '../kernel/digest.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { MAX_KEPT_PIECES, PIECE, type Piece, type RESEND } from '../schema/kinds.ts';
import { awaitsLease, isSameJob, STOP_AND_DISCARD, type Job } from './jobs.ts';
import type { Node, Step } from './node.ts';
import { regionOfModel } from './upstreams.ts';

/** Streaming on a compute node (R5.3-5): forwards the accelerator's output pieces, and buffers the latest for RESEND. */

/** A number that identifies one run of a model, so that a gateway never mixes the output of two runs. */
export function runIdOf(node: Node, job: Job): number {
  return new Digest().text(node.pure.idOf(node.self)).integer(node.bootCount).integer(job.number).low >>> 0;
}

export function onJobPiece(step: Step, jobs: readonly Job[], envelope: Envelope<typeof PIECE>): void {
  const { node } = step;
  const job = jobs.find(({ isStarted, number }) => isStarted && number === envelope.n);
  const isWanted = job?.want.isStreamed === true && job.stop !== STOP_AND_DISCARD;
  if (!isWanted || envelope.originBoot !== node.bootCount) {
    countRefusal(node, REFUSAL_LATE);
    return;
  }
  const { index, content, provider = null } = envelope.body;
  const { config, self } = node;
  const source =
    index === 0
      ? { servedBy: self, cluster: config.manifest.cluster, region: regionOfModel(config, job.want.model) }
      : null;
  job.pieces ??= [];
  const piece: Piece = {
    index,
    content,
    source,
    provider,
    run: job.pieces.at(-1)?.run ?? runIdOf(node, job),
  };
  if (job.pieces.push(piece) > MAX_KEPT_PIECES) job.pieces.shift();
  if (awaitsLease(job, step.now)) job.withheldFrom ??= index;
  if (job.withheldFrom === null) sendPiece(step, job, piece);
}

/** Sends the pieces that have waited for a lease. */
export function releasePieces(step: Step, job: Job): void {
  if (job.withheldFrom === null) return;
  sendPiecesFrom(step, job, job.withheldFrom);
  job.withheldFrom = null;
}

/** Handles a RESEND. Returns false if its sender has no such job here. */
export function onResendPieces(step: Step, jobs: readonly Job[], envelope: Envelope<typeof RESEND>): boolean {
  const job = jobs.find((one) => isSameJob(one, envelope));
  if (job === undefined) return false;
  if (job.withheldFrom === null && !awaitsLease(job, step.now))
    sendPiecesFrom(step, job, envelope.body.index);
  return true;
}

function sendPiecesFrom(step: Step, job: Job, from: number): void {
  const pieces = job.pieces ?? [];
  const first = pieces.findIndex(({ index }) => index === from);
  // Without the missing piece, the later ones are of no use to the gateway.
  if (first >= 0) for (const piece of pieces.slice(first)) sendPiece(step, job, piece);
}

function sendPiece({ node, out }: Step, job: Job, piece: Piece): void {
  out.send(PIECE, node.self, job.asker, job.origin, job.originBoot, job.n, job.attempt, piece);
}
