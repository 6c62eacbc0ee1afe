/** Inference jobs and their results. Local ONNX models and upstream servers both implement `Backend`. */

/** Generation settings. An absent field takes the default of the model or of the upstream server. */
export interface Sampling {
  /** 0 selects greedy decoding. */
  readonly temperature?: number;
  readonly topP?: number;
  readonly seed?: number;
  /** Generation ends before the first of these strings. The string is not part of the output. */
  readonly stop?: readonly string[];
}

/** A function call in OpenAI's format. */
export interface ToolCall {
  readonly id: string;
  readonly type: 'function';
  readonly function: { readonly name: string; readonly arguments: string };
}

export interface ChatMessage {
  readonly role: 'system' | 'user' | 'assistant' | 'tool';
  readonly content: string;
  readonly name?: string;
  readonly toolCalls?: readonly ToolCall[];
  readonly toolCallId?: string;
}

/** OpenAI request fields that only upstream servers implement. A local model rejects a task that has any of them. */
export const UPSTREAM_FIELDS = [
  'tools',
  'tool_choice',
  'parallel_tool_calls',
  'response_format',
  'frequency_penalty',
  'presence_penalty',
] as const;
export type UpstreamFields = Readonly<Partial<Record<(typeof UPSTREAM_FIELDS)[number], unknown>>>;

export type Task =
  /**
   * Plain text from `/v1/ask` or from an agent's step. An embedding model embeds it. A language model answers it as one user message, or
   * continues it if the model has no chat template. Decoding is greedy.
   */
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'embed'; readonly inputs: readonly string[]; readonly dimensions?: number }
  | {
      readonly kind: 'chat';
      readonly messages: readonly ChatMessage[];
      readonly sampling: Sampling;
      readonly upstream: UpstreamFields;
    }
  | {
      readonly kind: 'complete';
      readonly prompt: string;
      readonly sampling: Sampling;
      readonly upstream: UpstreamFields;
    };

/** Why generation ended. `cancelled` means that the job's signal was aborted. */
export type FinishReason = 'stop' | 'length' | 'tool_calls' | 'content_filter' | 'cancelled';

export type Output =
  | { readonly kind: 'embeddings'; readonly vectors: readonly Float32Array[] }
  | {
      readonly kind: 'text';
      readonly text: string;
      readonly finishReason: FinishReason;
      readonly toolCalls?: readonly ToolCall[];
    };

export interface InferenceJob {
  readonly model: string;
  readonly task: Task;
  /** The most tokens to generate; 0 means as many as the model's context allows. */
  readonly maxTokens: number;
  /** The most tokens of prompt and output together, for an agent's step. A prompt that does not fit fails with `over_budget`. */
  readonly budgetTokens?: number;
  /** Aborting ends the job within a second. The job still resolves, with the output and the token counts so far. */
  readonly signal?: AbortSignal;
  /** Receives generated text as it is produced. The calls add up to the output's `text`, and never split a character. */
  readonly onText?: (text: string) => void;
}

export interface InferenceResult {
  readonly output: Output;
  /** Counted by the model's own tokenizer, including the chat template and special tokens. */
  readonly promptTokens: number;
  readonly generatedTokens: number;
  /** The execution provider, or `upstream`. */
  readonly provider: string;
  readonly computeUs: number;
}

export interface Backend {
  /** Rejects with `InvalidRequest` for a client error. Any other error means that the model or the machine failed. */
  run(job: InferenceJob): Promise<InferenceResult>;
}

export type InvalidRequestCode =
  | 'context_length_exceeded'
  | 'unsupported_parameter'
  | 'invalid_value'
  | 'over_budget';

/** A client error (R5.3-7). Journals store the message, so it never quotes the request. Limit: 160 ASCII characters. */
export class InvalidRequest extends Error {
  override readonly name = 'InvalidRequest';
  readonly code: InvalidRequestCode;

  constructor(code: InvalidRequestCode, message: string) {
    super(message);
    this.code = code;
  }
}
