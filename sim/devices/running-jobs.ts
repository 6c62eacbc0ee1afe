import type { Infer, Inferred, Piece } from '../../core/schema/kinds.ts';
import { FAILURE_TIMED_OUT } from '../../core/schema/infer-failures.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { because } from '../../core/wording/reason.ts';
import type { ModelRates } from './model-rates.ts';

/** A stream that has begun sends an empty piece after this long without a token. */
const KEEP_ALIVE_US = 5_000_000;

export interface Progress {
  readonly piece: Piece | null;
  /** The final result, if the job has ended. */
  readonly inferred: Inferred | null;
  /** Time until the next call of `advance`, if the job has not ended. */
  readonly nextUs: number;
}

/** An accelerator job, which can be streamed and stopped. It reads the prompt, then writes tokens at a steady rate. */
export class RunningJob {
  private readonly infer: Infer;
  /** The result if the job runs to its end. */
  private readonly whole: Inferred;
  /** The part of `whole.computedUs` that is spent writing tokens. */
  private readonly writingUs: number;
  private readonly startedUs: number;
  /** When the job times out. The first piece of a stream extends it. */
  limitUs: number;
  /** True once the job has run to its end. */
  isComplete = false;
  /** The tokens written by the last call of `advance`. */
  advancedTokens = 0;
  private isStopped = false;
  private isLost = false;
  private pieces = 0;
  /** A job's pieces have the same provenance, so they share one hash. Their indexes distinguish them. */
  private pieceHash: string | null = null;
  private sentTokens = 0;
  private lastPieceUs = 0;

  constructor(infer: Infer, whole: Inferred, model: ModelRates, startedUs: number) {
    const readingUs = (model.requestUs ?? 0) + (infer.contextTokens * 1e6) / model.readTokensPerSecond;
    const writingUs = (whole.generatedTokens * 1e6) / model.writeTokensPerSecond;
    this.infer = infer;
    this.whole = whole;
    this.writingUs = writingUs === 0 ? 0 : (whole.computedUs * writingUs) / (readingUs + writingUs);
    this.startedUs = startedUs;
    this.limitUs = startedUs + (infer.timeLeftUs ?? Infinity);
  }

  /** Makes the job end the next time it is advanced, with the tokens that it has written by then. */
  stop(): void {
    this.isStopped = true;
  }

  /** Makes the job fail the next time it is advanced. */
  lose(): void {
    this.isLost = true;
  }

  get hasStreamed(): boolean {
    return this.pieces > 0;
  }

  /** Returns the interval between this job's pieces, which fast mode may lengthen. */
  pieceUs(minPieceUs: number): number {
    return Math.max(minPieceUs, this.infer.pieceUs ?? DEFAULT_PARAMETERS.pieceUs);
  }

  /** @param sharedLeftUs the work that is left if the job shares a processor, or null if it has its own accelerator */
  advance(nowUs: number, sharedLeftUs: number | null, minPieceUs: number): Progress {
    const leftUs = sharedLeftUs ?? this.whole.computedUs - (nowUs - this.startedUs);
    const tokens = this.tokensAt(nowUs, sharedLeftUs);
    this.advancedTokens = tokens;
    const inferred = this.resultAt(nowUs, tokens, leftUs <= 0);
    if (inferred !== null) return { piece: null, inferred, nextUs: 0 };
    const piece = this.takePiece(nowUs, tokens, minPieceUs);
    return {
      piece,
      inferred,
      nextUs: Math.min(leftUs, this.limitUs - nowUs, this.untilPieceUs(leftUs, this.pieceUs(minPieceUs))),
    };
  }

  tokensAt(nowUs: number, sharedLeftUs: number | null): number {
    const leftUs = Math.max(0, sharedLeftUs ?? this.whole.computedUs - (nowUs - this.startedUs));
    return leftUs >= this.writingUs
      ? 0
      : Math.floor(this.whole.generatedTokens * (1 - leftUs / this.writingUs));
  }

  /** Returns the time until a piece may be due. As on a live node, the first token is sent without delay. */
  private untilPieceUs(leftUs: number, intervalUs: number): number {
    const { generatedTokens } = this.whole;
    if (this.infer.isStreamed !== true || generatedTokens === 0) return Infinity;
    if (this.pieces > 0) return intervalUs;
    return Math.max(1, Math.ceil(leftUs - this.writingUs * (1 - 1 / generatedTokens)));
  }

  /** Returns the final result if the job is complete, stopped, lost or late, and otherwise null. */
  resultAt(nowUs: number, tokens: number, isComplete: boolean): Inferred | null {
    const computedUs = nowUs - this.startedUs;
    if (computedUs < 0) return null;
    this.isComplete = isComplete;
    if (isComplete) return { ...this.whole, computedUs };
    if (this.isStopped) {
      const hash = `${this.whole.answer!.hash}-first-${tokens}`;
      const answer = { hash, sizeBytes: this.bytesOf(tokens), keyId: 0 };
      return { ...this.whole, computedUs, answer, generatedTokens: tokens };
    }
    if (this.isLost)
      return {
        ...this.whole,
        computedUs,
        answer: null,
        generatedTokens: tokens,
        error: because('device-lost'),
      };
    if (nowUs < this.limitUs) return null;
    const failure = {
      answer: null,
      generatedTokens: tokens,
      error: because('model-timed-out'),
      failure: FAILURE_TIMED_OUT,
    };
    return { ...this.whole, computedUs, ...failure };
  }

  /** Returns the next piece of a streamed job that has generated `tokens`, if one is due. */
  takePiece(nowUs: number, tokens: number, minPieceUs: number): Piece | null {
    const sinceUs = this.pieces === 0 ? null : nowUs - this.lastPieceUs;
    const hasNews = tokens > this.sentTokens || (sinceUs ?? 0) >= KEEP_ALIVE_US;
    const isDue = hasNews && (sinceUs ?? Infinity) >= this.pieceUs(minPieceUs);
    if (this.infer.isStreamed !== true || !isDue) return null;
    if (this.pieces === 0) this.limitUs = nowUs + MAX_STREAM_US;
    // `join` returns a flat string, which is faster to read than a concatenated one.
    this.pieceHash ??= [this.whole.answer!.hash, 'piece'].join('-');
    const content = { hash: this.pieceHash, sizeBytes: this.bytesOf(tokens - this.sentTokens), keyId: 0 };
    this.sentTokens = tokens;
    this.lastPieceUs = nowUs;
    return { index: this.pieces++, content };
  }

  private bytesOf(tokens: number): number {
    return tokens === 0 ? 0 : (tokens * this.whole.answer!.sizeBytes) / this.whole.generatedTokens;
  }
}
