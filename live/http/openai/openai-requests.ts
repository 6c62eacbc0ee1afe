/** Validates the bodies of OpenAI requests and turns them into tasks. A parameter that cannot be honoured is an error. */
import { EXTRA_SAMPLING_FIELDS, UPSTREAM_FIELDS, type EmbedTask, type Task } from '../../inference/task.ts';
import { readFields, readFlag, readInteger, readList, type Fields } from '../api/api-fields.ts';
import {
  chatRequest,
  generationRequest,
  MAX_TOP_LOGPROBS,
  PENALTIES,
  readModel,
  readSampling,
  readTokenLimit,
  readUpstreamFields,
  type ApiRequest,
} from '../api/api-request.ts';
import { invalidValue, unsupportedParameter } from '../base/api-errors.ts';
import { MAX_TOKENS } from '../base/ask-request.ts';
import { readMessage } from './openai-messages.ts';

export interface CompletionRequest extends ApiRequest {
  /** Whether a stream ends with a usage chunk. */
  readonly includesUsage: boolean;
}

export interface EmbeddingRequest extends ApiRequest {
  readonly task: EmbedTask;
  /** Whether the vectors are returned as base64. */
  readonly isBase64: boolean;
}

const MAX_INPUTS = 2_048;
/** OpenAI's default for `completions`. */
const DEFAULT_COMPLETION_TOKENS = 16;
/** Fields that cannot change the answer (R5.3-7). They never leave the gateway. */
const HARMLESS_FIELDS = [
  'user',
  'safety_identifier',
  'metadata',
  'client_metadata',
  'store',
  'service_tier',
  'prediction',
  'prompt_cache_key',
  'prompt_cache_retention',
  'prompt_cache_options',
  'keep_alive',
];
export const GENERATION_FIELDS = [
  'model',
  'temperature',
  'top_p',
  'seed',
  'stop',
  'stream',
  'stream_options',
  ...PENALTIES,
  ...EXTRA_SAMPLING_FIELDS,
  ...HARMLESS_FIELDS,
];

export function readChatRequest(body: unknown): CompletionRequest {
  const fields = readFields(body, '', [
    ...GENERATION_FIELDS,
    ...UPSTREAM_FIELDS,
    'messages',
    'max_tokens',
    'max_completion_tokens',
    'logprobs',
    'top_logprobs',
  ]);
  const { messages, max_tokens: legacyLimit, max_completion_tokens: limit } = fields;
  if (!Array.isArray(messages) || messages.length === 0)
    throw invalidValue('messages', 'must be a list of at least one message');
  if (limit !== undefined && legacyLimit !== undefined && limit !== legacyLimit)
    throw invalidValue('max_tokens', 'contradicts max_completion_tokens; send only one of them');
  const limitField = limit === undefined ? 'max_tokens' : 'max_completion_tokens';
  const request = chatRequest(fields, readList(messages, 'messages', readMessage), limitField);
  return { ...request, includesUsage: asksForUsage(fields) };
}

export function readCompletionRequest(body: unknown): CompletionRequest {
  const fields = readFields(body, '', [...GENERATION_FIELDS, 'prompt', 'max_tokens', 'logprobs']);
  const prompts = readTexts(fields['prompt'], 'prompt');
  if (prompts.length > 1)
    throw unsupportedParameter(
      'prompt',
      'Send one prompt in each request instead of a list (in LangChain, batchSize: 1)',
    );
  const task: Task = {
    kind: 'complete',
    prompt: prompts[0],
    sampling: readSampling(fields, readInteger(fields, 'logprobs', MAX_TOP_LOGPROBS, 0)),
    upstream: readUpstreamFields(fields),
  };
  const maxTokens = readTokenLimit(fields, 'max_tokens') ?? DEFAULT_COMPLETION_TOKENS;
  return { ...generationRequest(fields, task, maxTokens), includesUsage: asksForUsage(fields) };
}

export function readEmbeddingRequest(body: unknown): EmbeddingRequest {
  const known = ['model', 'input', 'encoding_format', 'dimensions', 'truncate', ...HARMLESS_FIELDS];
  const fields = readFields(body, '', known);
  const { encoding_format: format = 'float' } = fields;
  if (format !== 'float' && format !== 'base64')
    throw invalidValue('encoding_format', 'must be "float" or "base64"');
  const inputs = readTexts(fields['input'], 'input');
  if (inputs.length > MAX_INPUTS)
    throw invalidValue('input', `has ${inputs.length} texts; the limit is ${MAX_INPUTS}`);
  const dimensions = readInteger(fields, 'dimensions', MAX_TOKENS);
  return {
    model: readModel(fields),
    task: {
      kind: 'embed',
      inputs,
      ...(dimensions === undefined ? {} : { dimensions }),
      ...(readFlag(fields['truncate'], 'truncate') && { truncate: true }),
    },
    maxTokens: 0,
    isStreamed: false,
    isBase64: format === 'base64',
  };
}

function asksForUsage({ stream_options: options = {} }: Fields): boolean {
  const fields = readFields(options, 'stream_options', ['include_usage', 'include_obfuscation']);
  return readFlag(fields['include_usage'], 'stream_options.include_usage');
}

function readTexts(value: unknown, param: string): string[] {
  const texts: unknown[] = Array.isArray(value) ? value : [value];
  if (texts.some((text) => typeof text === 'number' || Array.isArray(text)))
    throw unsupportedParameter(
      param,
      'Send text instead of token ids (in LangChain for Python, check_embedding_ctx_length=False)',
    );
  if (texts.length === 0 || !texts.every((text) => typeof text === 'string' && text !== ''))
    throw invalidValue(param, 'must be a non-empty string or a list of non-empty strings');
  return texts as string[];
}
