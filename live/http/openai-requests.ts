/** Validates the bodies of OpenAI requests and turns them into tasks. A parameter that cannot be honoured is an error. */
import {
  UPSTREAM_FIELDS,
  type ChatMessage,
  type Sampling,
  type Task,
  type ToolCall,
  type UpstreamFields,
} from '../inference/task.ts';
import { isCount, isName, MAX_TOKENS } from './ask-request.ts';
import { invalidValue, unsupportedParameter } from './openai-errors.ts';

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
}

type Fields = Readonly<Record<string, unknown>>;

const MAX_INPUTS = 2_048;
const MAX_STOPS = 4;
const MAX_STOP_CHARACTERS = 1_000;
/** OpenAI's default for `completions`. */
const DEFAULT_COMPLETION_TOKENS = 16;
const GENERATION = [
  'model',
  'max_tokens',
  'temperature',
  'top_p',
  'seed',
  'stop',
  'stream',
  'stream_options',
];
const PENALTIES = ['frequency_penalty', 'presence_penalty'];
const ROLES: ReadonlyMap<unknown, ChatMessage['role']> = new Map([
  ['system', 'system'],
  ['developer', 'system'],
  ['user', 'user'],
  ['assistant', 'assistant'],
  ['tool', 'tool'],
]);

/** Values, as JSON, that ask for the default behaviour. Many clients send them with every request. */
const DEFAULTS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    n: '1',
    best_of: '1',
    echo: 'false',
    logprobs: 'false',
    store: 'false',
    logit_bias: '{}',
    frequency_penalty: '0',
    presence_penalty: '0',
    response_format: '{"type":"text"}',
    tools: '[]',
    tool_calls: '[]',
    annotations: '[]',
  }),
);

export function readChatRequest(body: unknown): ApiRequest {
  const fields = readFields(body, '', [
    ...GENERATION,
    ...UPSTREAM_FIELDS,
    'messages',
    'max_completion_tokens',
  ]);
  const { messages, max_tokens: legacyLimit, max_completion_tokens: limit } = fields;
  if (!Array.isArray(messages) || messages.length === 0)
    throw invalidValue('messages', 'must be a list of at least one message');
  if (limit !== undefined && legacyLimit !== undefined && limit !== legacyLimit)
    throw invalidValue('max_tokens', 'contradicts max_completion_tokens; send only one of them');
  const task: Task = {
    kind: 'chat',
    messages: messages.map((message, i) => readMessage(message, `messages[${i}]`)),
    sampling: readSampling(fields),
    upstream: readUpstreamFields(fields),
  };
  const maxTokens = readInteger(
    fields,
    limit === undefined ? 'max_tokens' : 'max_completion_tokens',
    MAX_TOKENS,
  );
  return generationRequest(fields, task, maxTokens ?? 0);
}

export function readCompletionRequest(body: unknown): ApiRequest {
  const fields = readFields(body, '', [...GENERATION, ...PENALTIES, 'prompt']);
  const prompts = readTexts(fields['prompt'], 'prompt');
  if (prompts.length > 1)
    throw unsupportedParameter(
      'prompt',
      'Send one prompt in each request instead of a list (in LangChain, batchSize: 1)',
    );
  const task: Task = {
    kind: 'complete',
    prompt: prompts[0],
    sampling: readSampling(fields),
    upstream: readUpstreamFields(fields),
  };
  return generationRequest(
    fields,
    task,
    readInteger(fields, 'max_tokens', MAX_TOKENS) ?? DEFAULT_COMPLETION_TOKENS,
  );
}

export function readEmbeddingRequest(body: unknown): ApiRequest {
  const fields = readFields(body, '', ['model', 'input', 'encoding_format', 'dimensions']);
  const { encoding_format: format = 'float' } = fields;
  if (format !== 'float' && format !== 'base64')
    throw invalidValue('encoding_format', 'must be "float" or "base64"');
  const inputs = readTexts(fields['input'], 'input');
  if (inputs.length > MAX_INPUTS)
    throw invalidValue('input', `has ${inputs.length} texts; the limit is ${MAX_INPUTS}`);
  const dimensions = readInteger(fields, 'dimensions', MAX_TOKENS);
  return {
    model: readModel(fields),
    task: { kind: 'embed', inputs, ...(dimensions === undefined ? {} : { dimensions }) },
    maxTokens: 0,
    isStreamed: false,
    includesUsage: false,
    isBase64: format === 'base64',
  };
}

function generationRequest(fields: Fields, task: Task, maxTokens: number): ApiRequest {
  const { stream = false, stream_options: options = {} } = fields;
  if (typeof stream !== 'boolean') throw invalidValue('stream', 'must be true or false');
  if (!stream && 'stream_options' in fields)
    throw invalidValue('stream_options', 'is allowed only with stream: true');
  const { include_usage: includesUsage = false } = readFields(options, 'stream_options', ['include_usage']);
  if (typeof includesUsage !== 'boolean')
    throw invalidValue('stream_options.include_usage', 'must be true or false');
  return { model: readModel(fields), task, maxTokens, isStreamed: stream, includesUsage, isBase64: false };
}

/** Returns an object's fields, omitting null and default values. Throws on any remaining unknown field. */
function readFields(value: unknown, path: string, known: readonly string[]): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw path === ''
      ? invalidValue('body', 'must be a JSON object, sent with Content-Type: application/json')
      : invalidValue(path, 'must be an object');
  const fields: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value)) {
    if (field === null || (DEFAULTS.has(name) && DEFAULTS.get(name) === JSON.stringify(field))) continue;
    if (!known.includes(name))
      throw unsupportedParameter(`${path}${path === '' ? '' : '.'}${name.slice(0, 80)}`);
    fields[name] = field;
  }
  return fields;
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

function readMessage(value: unknown, path: string): ChatMessage {
  const fields = readFields(value, path, ['role', 'content', 'name', 'tool_calls', 'tool_call_id']);
  const role = ROLES.get(fields['role']);
  if (role === undefined)
    throw invalidValue(`${path}.role`, `must be one of ${[...ROLES.keys()].join(', ')}`);
  const { name, tool_calls: calls, tool_call_id: callId, content = calls === undefined ? null : '' } = fields;
  if (calls !== undefined && !Array.isArray(calls))
    throw invalidValue(`${path}.tool_calls`, 'must be a list');
  return {
    role,
    content: Array.isArray(content)
      ? content.map((part, i) => readTextPart(part, `${path}.content[${i}]`)).join('\n')
      : readString(content, `${path}.content`),
    ...(name === undefined ? {} : { name: readString(name, `${path}.name`) }),
    ...(calls === undefined
      ? {}
      : { toolCalls: calls.map((call, i) => readToolCall(call, `${path}.tool_calls[${i}]`)) }),
    ...(callId === undefined ? {} : { toolCallId: readString(callId, `${path}.tool_call_id`) }),
  };
}

function readTextPart(part: unknown, path: string): string {
  if ((part as Fields | null)?.['type'] !== 'text')
    throw unsupportedParameter(path, 'Only parts of type "text" are accepted');
  return readString(readFields(part, path, ['type', 'text'])['text'], `${path}.text`);
}

function readToolCall(value: unknown, path: string): ToolCall {
  // Clients that assemble a streamed call leave its `index` in the message that they send back.
  const call = readFields(value, path, ['id', 'type', 'function', 'index']);
  if (call['type'] !== 'function') throw invalidValue(`${path}.type`, 'must be "function"');
  const called = readFields(call['function'], `${path}.function`, ['name', 'arguments']);
  return {
    id: readString(call['id'], `${path}.id`),
    type: 'function',
    function: {
      name: readString(called['name'], `${path}.function.name`),
      arguments: readString(called['arguments'], `${path}.function.arguments`),
    },
  };
}

function readSampling(fields: Fields): Sampling {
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
  };
}

/** The upstream server validates the contents of these fields. */
function readUpstreamFields(fields: Fields): UpstreamFields {
  for (const name of PENALTIES) readNumber(fields, name, -2, 2);
  return Object.fromEntries(
    UPSTREAM_FIELDS.filter((name) => name in fields).map((name) => [name, fields[name]]),
  );
}

function readString(value: unknown, param: string): string {
  if (typeof value !== 'string') throw invalidValue(param, 'must be a string');
  return value;
}

function readNumber(fields: Fields, param: string, least: number, most: number): number | undefined {
  const value = fields[param];
  if (value === undefined || (typeof value === 'number' && value >= least && value <= most)) return value;
  throw invalidValue(param, `must be a number from ${least} to ${most}`);
}

function readInteger(fields: Fields, param: string, most: number): number | undefined {
  const value = fields[param];
  if (value === undefined || isCount(value, most)) return value;
  throw invalidValue(param, `must be an integer from 1 to ${most}`);
}
