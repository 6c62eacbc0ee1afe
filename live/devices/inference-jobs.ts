/** Runs the core's INFER requests on a backend: decodes the prompt, streams pieces, enforces deadlines and stores the answer. */
import type { Ref } from '../../core/kernel/shape.ts';
import { INFERRED, PIECE, type Infer, type Inferred, type Piece } from '../../core/schema/kinds.ts';
import { TRIAL_PROMPT } from '../../core/schema/device-bodies.ts';
import {
  FAILURE_BUSY,
  FAILURE_INVALID,
  FAILURE_OVER_BUDGET,
  FAILURE_TIMED_OUT,
} from '../../core/schema/infer-failures.ts';
import { DEFAULT_PARAMETERS } from '../../core/schema/parameters.ts';
import { MAX_DEADLINE_US, MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import {
  InvalidRequest,
  type Backend,
  type EmbedTask,
  type InferenceResult,
  type TextDelta,
  type TextDetails,
} from '../inference/task.ts';
import { UpstreamBusy, UpstreamError } from '../upstream/errors.ts';
import { MAX_CONTENT_BYTES, type Contents } from './contents.ts';
import type { Respond } from './device.ts';
import {
  ANSWER_HEADER_BYTES,
  decodeTask,
  decodeText,
  decryptPayload,
  encodeAnswer,
  encodePiece,
  encryptPayload,
  MalformedPayload,
  MAX_VECTOR_BYTES,
  type SentTask,
} from './payloads.ts';
import { ResultRoom, type Settle } from './result-room.ts';
import type { Agreement } from './encryption.ts';
import { because, type Reason } from '../../core/wording/reason.ts';

/** The protocol's error field holds 256 bytes, including a prefix. */
const MAX_ERROR_CHARACTERS = 200;
/** A job stops slightly early, so that its token counts reach the gateway while the request is still open there. */
const REPORT_SHARE = 0.02;
const MAX_REPORT_US = 2_000_000;

/** The text of a canary's trial job. Language models and embedding models both accept plain text. */
const TRIAL_TASK: SentTask = { kind: 'text', text: 'Name a river.' };

/** The backend that serves a job, and the model's name there. */
export interface Route {
  readonly backend: Backend;
  readonly model: string;
  readonly provider: string;
}

export class InferenceJobs {
  private readonly contents: Contents;
  private readonly agreement: Agreement;
  private readonly room: ResultRoom;
  private readonly running = new Map<number, AbortController>();

  /** `agreement` is the node's key for agents' encrypted results. */
  constructor(contents: Contents, agreement: Agreement) {
    this.contents = contents;
    this.agreement = agreement;
    this.room = new ResultRoom(contents);
  }

  /** Responds with any number of pieces, and then with exactly one INFERRED. Never rejects. */
  async run(job: number, infer: Infer, { backend, model, provider }: Route, respond: Respond): Promise<void> {
    const controller = new AbortController();
    this.running.set(job, controller);
    let isTimedOut = false;
    const expireAfter = (us: number): NodeJS.Timeout =>
      setTimeout(
        () => {
          isTimedOut = !controller.signal.aborted;
          controller.abort();
        },
        (us - Math.min(MAX_REPORT_US, us * REPORT_SHARE)) / 1_000,
      );
    let timer = expireAfter(infer.timeLeftUs ?? MAX_DEADLINE_US);
    const pieces = new PieceBatcher(infer.pieceUs ?? DEFAULT_PARAMETERS.pieceUs, (index, delta) => {
      const content = this.contents.put(encodePiece(delta));
      if (content === null) return false;
      if (index === 0) {
        clearTimeout(timer);
        timer = expireAfter(MAX_STREAM_US);
      }
      respond(PIECE, { index, content, ...(index === 0 ? { provider } : {}) } satisfies Piece);
      return true;
    });
    let inferred: Inferred;
    let settle: Settle | undefined;
    try {
      const { cachePartition, ...task } = this.readTask(infer);
      if (task.kind === 'embed') settle = await this.room.reserve(boundResultBytes(task), controller.signal);
      const result = await backend.run({
        model,
        task,
        ...(typeof cachePartition === 'string' && { cachePartition }),
        maxTokens: infer.maxTokens,
        signal: controller.signal,
        ...(typeof infer.budgetTokens === 'number' ? { budgetTokens: infer.budgetTokens } : {}),
        ...(infer.isStreamed === true ? { onText: pieces.add.bind(pieces) } : {}),
      });
      inferred = isTimedOut
        ? {
            ...failure(
              provider,
              because('model-interrupted', result.promptTokens, result.generatedTokens),
              FAILURE_TIMED_OUT,
            ),
            promptTokens: result.promptTokens,
          }
        : this.store(infer, result);
    } catch (error) {
      inferred = failureOfError(provider, error);
    }
    settle?.(inferred.answer);
    clearTimeout(timer);
    pieces.close();
    this.running.delete(job);
    respond(INFERRED, inferred);
  }

  cancel(job: number): void {
    this.running.get(job)?.abort();
  }

  /** Prepends the data of each pod to the prompt, on separate lines. A task with pods loses its cache partition (R6.1-7). */
  private readTask({ prompt, contexts }: Infer): SentTask {
    if (prompt.hash === TRIAL_PROMPT.hash) return TRIAL_TASK;
    const task = decodeTask(decryptPayload(this.read(prompt), this.agreement));
    if (contexts.length === 0) return task;
    const pods = contexts.map((context) => this.read(context));
    if (task.kind !== 'text')
      throw new MalformedPayload('pods can be combined only with a plain text prompt');
    return { kind: 'text', text: [...pods.map(decodeText), task.text].join('\n') };
  }

  private read(content: Ref): Uint8Array {
    const bytes = this.contents.get(content);
    if (bytes === undefined) throw new Error('the prompt or a pod is no longer in memory');
    return bytes;
  }

  private store({ model, prompt, resultKey }: Infer, result: InferenceResult): Inferred {
    const { output, promptTokens, generatedTokens, provider, computeUs } = result;
    const counts = { promptTokens, generatedTokens, provider, computedUs: computeUs, error: '' };
    // Nobody reads a trial job's answer.
    if (prompt.hash === TRIAL_PROMPT.hash) return { answer: prompt, ...counts };
    const plain = encodeAnswer({ model, output });
    // Also encrypt for this node, because the agent's next step may need this result, even after a restart.
    const bytes =
      typeof resultKey === 'string' ? encryptPayload(plain, [resultKey, this.agreement.publicKey]) : plain;
    if (bytes.length > MAX_CONTENT_BYTES)
      throw new InvalidRequest(
        'invalid_value',
        'The answer would exceed 4 MiB. Send fewer inputs in each request.',
      );
    return { answer: this.contents.putResult(bytes), ...counts };
  }
}

function boundResultBytes({ inputs }: EmbedTask): number {
  return Math.min(MAX_CONTENT_BYTES, ANSWER_HEADER_BYTES + inputs.length * MAX_VECTOR_BYTES);
}

/** Batches streamed text: the first piece is sent at once, and then at most one piece per interval. */
class PieceBatcher {
  private readonly intervalUs: number;
  private readonly send: (index: number, delta: TextDelta) => boolean;
  private index = 0;
  private pending: TextDelta | null = null;
  private timer: NodeJS.Timeout | null = null;

  /** @param send returns false if the piece could not be sent. Its text is then kept for the next piece. */
  constructor(intervalUs: number, send: (index: number, delta: TextDelta) => boolean) {
    this.intervalUs = intervalUs;
    this.send = send;
  }

  add(text: string, { reasoning, logprobs }: TextDetails = {}): void {
    const before = this.pending ?? { text: '' };
    this.pending = {
      ...before,
      text: before.text + text,
      ...(reasoning && { reasoning: (before.reasoning ?? '') + reasoning }),
      ...(logprobs && { logprobs: [...(before.logprobs ?? []), ...logprobs] }),
    };
    if (this.timer === null) this.flush();
  }

  /** Drops the pending text, which the final answer contains. */
  close(): void {
    if (this.timer !== null) clearTimeout(this.timer);
  }

  private flush(): void {
    this.timer = null;
    if (this.pending === null) return;
    if (this.send(this.index, this.pending)) {
      this.index++;
      this.pending = null;
    }
    this.timer = setTimeout(() => this.flush(), this.intervalUs / 1_000);
  }
}

const INVALID_REASONS = {
  context_length_exceeded: 'context-length-exceeded',
  unsupported_parameter: 'unsupported-parameter',
  invalid_value: 'invalid-value',
  invalid_model_output: 'invalid-model-output',
} as const;

function failureOfError(provider: string, error: unknown): Inferred {
  if (error instanceof MalformedPayload)
    return failure(provider, because('invalid-value', shortenError(error)), FAILURE_INVALID);
  if (error instanceof UpstreamError) {
    const kind = error instanceof UpstreamBusy ? FAILURE_BUSY : null;
    return failure(provider, because('upstream-failed', shortenError(error)), kind);
  }
  if (!(error instanceof InvalidRequest)) return failure(provider, shortenError(error), null);
  if (error.code === 'over_budget') return failure(provider, because('over-budget'), FAILURE_OVER_BUDGET);
  return failure(provider, because(INVALID_REASONS[error.code], shortenError(error)), FAILURE_INVALID);
}

function failure(provider: string, error: Reason, kind: number | null): Inferred {
  return {
    answer: null,
    generatedTokens: 0,
    provider,
    computedUs: 0,
    error,
    failure: kind,
  };
}

/** Returns an error's message in a form that fits the protocol's error fields. */
export function shortenError(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.replace(/[^\x20-\x7e]+/g, ' ').slice(0, MAX_ERROR_CHARACTERS);
}
