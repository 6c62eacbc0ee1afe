/** Inference jobs and their results. Local ONNX models and upstream servers both implement `Backend`. */
import { ImageText } from './image-json.ts';

/** Generation settings. An absent field takes the default of the model or of the upstream server. */
export interface Sampling {
  /** 0 selects greedy decoding. */
  readonly temperature?: number;
  readonly topP?: number;
  readonly seed?: number;
  /** Generation ends before the first of these strings. The string is not part of the output. */
  readonly stop?: readonly string[];
  /** Asks for each generated token's log probability, and for this number of most likely tokens (0 to 20). */
  readonly logprobs?: number;
}

/** A generated token in OpenAI's chat format. `logprob` is finite, and `bytes` is the token's UTF-8. */
export interface TokenLogprob {
  readonly token: string;
  readonly logprob: number;
  readonly bytes: readonly number[] | null;
  readonly top_logprobs: readonly Omit<TokenLogprob, 'top_logprobs'>[];
}

/** Output that accompanies generated text. */
export interface TextDetails {
  readonly reasoning?: string;
  readonly logprobs?: readonly TokenLogprob[];
}

/** The output since the previous piece of a stream. */
export interface TextDelta extends TextDetails {
  readonly text: string;
}

type ImageUrl = string | ImageText;

/** The longest media type has 255 characters. */
const IMAGE_PREFIX_LENGTH = 300;

/** A part of a message in OpenAI's chat format. `url` must satisfy `isInlineImage`. */
export type ContentPart =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'image_url'; readonly image_url: { readonly url: ImageUrl; readonly detail?: string } };

/** Returns true for a URL that contains its image. An upstream server would fetch any other URL. */
export function isInlineImage(url: unknown): url is ImageUrl {
  if (typeof url !== 'string' && !(url instanceof ImageText)) return false;
  return /^data:image\/[\w.+-]+;base64,/.test(url.slice(0, IMAGE_PREFIX_LENGTH).toString());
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
  /** Present only if the message has an image. It then holds the text too, and `content` is empty. */
  readonly parts?: readonly ContentPart[];
  /** The reasoning of an earlier answer, which the client sent back. */
  readonly reasoning?: string;
  readonly name?: string;
  readonly toolCalls?: readonly ToolCall[];
  readonly toolCallId?: string;
}

/** Sampling fields that only upstream servers implement, as OpenAI, llama.cpp and vLLM name them. */
export const EXTRA_SAMPLING_FIELDS = [
  'logit_bias',
  'top_k',
  'min_p',
  'typical_p',
  'repeat_penalty',
  'repetition_penalty',
] as const;
const EXTENDED_FIELDS = [
  ...EXTRA_SAMPLING_FIELDS,
  'reasoning_effort',
  'verbosity',
  'chat_template_kwargs',
] as const;

/** OpenAI request fields that only upstream servers implement. A local model rejects all but `reasoning_effort`. */
export const UPSTREAM_FIELDS = [
  'tools',
  'tool_choice',
  'parallel_tool_calls',
  'response_format',
  'frequency_penalty',
  'presence_penalty',
  ...EXTENDED_FIELDS,
] as const;
export type UpstreamFields = Readonly<Partial<Record<(typeof UPSTREAM_FIELDS)[number], unknown>>>;

export type Task =
  /**
   * Plain text from `/v1/ask` or from an agent's step. An embedding model embeds it. A language model answers it as one user message, or
   * continues it if the model has no chat template. Decoding is greedy.
   */
  | { readonly kind: 'text'; readonly text: string }
  | {
      readonly kind: 'embed';
      readonly inputs: readonly string[];
      readonly dimensions?: number;
      /** Cuts each input to the model's limit instead of rejecting it. */
      readonly truncate?: true;
    }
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

export type EmbedTask = Extract<Task, { kind: 'embed' }>;

/** Returns the URLs of a task's images. */
export function imagesOf(task: Task): ImageUrl[] {
  const parts = task.kind === 'chat' ? task.messages.flatMap((message) => message.parts ?? []) : [];
  return parts.flatMap((part) => (part.type === 'text' ? [] : [part.image_url.url]));
}

/** Why generation ended. `cancelled` means that the job's signal was aborted. */
export type FinishReason = 'stop' | 'length' | 'tool_calls' | 'content_filter' | 'cancelled';

export type Output =
  | { readonly kind: 'embeddings'; readonly vectors: readonly Float32Array[] }
  | (TextDetails & {
      readonly kind: 'text';
      readonly text: string;
      readonly finishReason: FinishReason;
      /** The number of prompt tokens that came from the prompt cache. */
      readonly cachedTokens?: number;
      /** Why the model's output failed. The client gets it as an error, after the part that has been streamed. */
      readonly fault?: string;
      readonly toolCalls?: readonly ToolCall[];
    });

/** Returns true if the model reasoned, but ended before it wrote an answer or called a tool. */
export function isAllReasoning({ text, reasoning, toolCalls }: Extract<Output, { kind: 'text' }>): boolean {
  return Boolean(reasoning) && text.trim() === '' && !toolCalls?.length;
}

export interface InferenceJob {
  readonly model: string;
  readonly task: Task;
  /** The most tokens to generate; 0 means as many as the model's context allows. */
  readonly maxTokens: number;
  /** The most tokens of prompt and output together, for an agent's step. A prompt that does not fit fails with `over_budget`. */
  readonly budgetTokens?: number;
  /** Jobs may share a prompt cache only if this opaque name is equal. Without it, a job uses no cache (R6.1-7). */
  readonly cachePartition?: string;
  /** Aborting ends the job within a second. The job still resolves, with the output and the token counts so far. */
  readonly signal?: AbortSignal;
  /** Receives generated text as it is produced. The calls add up to the output's text and details, and never split a character. */
  readonly onText?: (text: string, details?: TextDetails) => void;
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
  | 'invalid_model_output'
  | 'over_budget';

/** A refusal that says nothing of the node's health (R5.3-7). Journals store the message, so it never quotes the request. Limit: 200 ASCII characters. */
export class InvalidRequest extends Error {
  override readonly name = 'InvalidRequest';
  readonly code: InvalidRequestCode;

  constructor(code: InvalidRequestCode, message: string) {
    super(message);
    this.code = code;
  }
}
