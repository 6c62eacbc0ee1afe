/** Validates the bodies of OpenAI requests and turns them into tasks. A parameter that cannot be honoured is an error. */
import {
  EXTRA_SAMPLING_FIELDS,
  UPSTREAM_FIELDS,
  type ChatMessage,
  type Sampling,
  type Task,
  type UpstreamFields,
} from '../../inference/task.ts';
import { joinInstructions } from '../../upstream/strict-roles.ts';
import { isName, MAX_TOKENS } from '../base/ask-request.ts';
import { invalidValue, unsupportedParameter } from '../base/openai-errors.ts';
import { readFields, readFlag, readInteger, readList, readNumber, type Fields } from './openai-fields.ts';
import { readMessage } from './openai-messages.ts';
import type { ResponseTools } from './responses-tools.ts';

export interface ApiRequest {
  readonly model: string;
  readonly task: Task;
  /** 0 means as many as the model's context allows. */
  readonly maxTokens: number;
  readonly isStreamed: boolean;
  /** Whether a stream ends with a usage chunk. */
  readonly includesUsage: boolean;
  /** Whether embeddings are returned as base64. */
  readonly isBase64: boolean;
  /** Separates the prompt caches of an application's users (R6.1-7). */
  readonly cacheScope?: string;
  /** Present on `/responses`, whose answer repeats the settings. */
  readonly responses?: {
    readonly settings: object;
    readonly tools: ResponseTools;
    readonly mayKeepItems: boolean;
  };
}

const MAX_INPUTS = 2_048;
const MAX_TOP_LOGPROBS = 20;
const MAX_STOPS = 64;
const MAX_STOP_CHARACTERS = 1_000;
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
const PENALTIES = ['frequency_penalty', 'presence_penalty'];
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

export function readChatRequest(body: unknown): ApiRequest {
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
  return chatRequest(fields, readList(messages, 'messages', readMessage), limitField);
}

/** @param fields the settings, under their names in a chat request */
export function chatRequest(
  fields: Fields,
  messages: readonly ChatMessage[],
  limitField: string,
): ApiRequest {
  const top = readInteger(fields, 'top_logprobs', MAX_TOP_LOGPROBS, 0);
  const task: Task = {
    kind: 'chat',
    messages: joinInstructions(messages),
    sampling: readSampling(fields, readFlag(fields['logprobs'], 'logprobs') ? (top ?? 0) : top),
    upstream: readUpstreamFields(fields),
  };
  return generationRequest(fields, task, readTokenLimit(fields, limitField) ?? 0);
}

export function readCompletionRequest(body: unknown): ApiRequest {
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
  return generationRequest(fields, task, readTokenLimit(fields, 'max_tokens') ?? DEFAULT_COMPLETION_TOKENS);
}

export function readEmbeddingRequest(body: unknown): ApiRequest {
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
    includesUsage: false,
    isBase64: format === 'base64',
  };
}

function generationRequest(fields: Fields, task: Task, maxTokens: number): ApiRequest {
  const { stream, stream_options: options = {}, user, prompt_cache_key: cacheKey } = fields;
  const { include_usage: usage } = readFields(options, 'stream_options', [
    'include_usage',
    'include_obfuscation',
  ]);
  return {
    model: readModel(fields),
    task,
    maxTokens,
    isStreamed: readFlag(stream, 'stream'),
    includesUsage: readFlag(usage, 'stream_options.include_usage'),
    isBase64: false,
    cacheScope: JSON.stringify([user, cacheKey, fields['safety_identifier']]),
  };
}

/** The limit is only a ceiling, so one above the maximum counts as the maximum. Some clients send the model's context. */
function readTokenLimit(fields: Fields, param: string): number | undefined {
  const limit = fields[param] as number | undefined;
  if (limit === undefined) return undefined;
  if (!Number.isInteger(limit) || limit < 1) throw invalidValue(param, 'must be an integer of at least 1');
  return Math.min(limit, MAX_TOKENS);
}

function readModel({ model }: Fields): string {
  if (!isName(model))
    throw invalidValue('model', 'must be the name of a model; GET /openai/v1/models lists them');
  return model;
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

function readSampling(fields: Fields, logprobs: number | undefined): Sampling {
  const temperature = readNumber(fields, 'temperature', 0, 2);
  const topP = readNumber(fields, 'top_p', 0, 1);
  const { seed, stop = [] } = fields;
  if (seed !== undefined && !Number.isSafeInteger(seed))
    throw invalidValue('seed', 'must be an integer between -2^53 and 2^53');
  const stops: unknown[] = Array.isArray(stop) ? stop : [stop];
  const isStop = (one: unknown): boolean =>
    typeof one === 'string' && one !== '' && one.length <= MAX_STOP_CHARACTERS;
  if (stops.length > MAX_STOPS || !stops.every(isStop))
    throw invalidValue(
      'stop',
      `must be at most ${MAX_STOPS} strings of 1 to ${MAX_STOP_CHARACTERS} characters`,
    );
  return {
    ...(temperature === undefined ? {} : { temperature }),
    ...(topP === undefined ? {} : { topP }),
    ...(seed === undefined ? {} : { seed: seed as number }),
    ...(stops.length === 0 ? {} : { stop: stops as string[] }),
    ...(logprobs === undefined ? {} : { logprobs }),
  };
}

/** The upstream server validates the contents of these fields. */
function readUpstreamFields(fields: Fields): UpstreamFields {
  for (const name of PENALTIES) readNumber(fields, name, -2, 2);
  const { tools, tool_choice: choice = 'auto' } = fields;
  const isToolless = tools === undefined && (choice === 'auto' || choice === 'none');
  const unused = isToolless ? ['tool_choice', 'parallel_tool_calls'] : [];
  const names = UPSTREAM_FIELDS.filter((name) => fields[name] !== undefined && !unused.includes(name));
  return Object.fromEntries(names.map((name) => [name, fields[name]]));
}
