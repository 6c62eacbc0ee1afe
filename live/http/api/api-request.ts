/** The request that every format is translated into. Its settings are read under their names in OpenAI's chat API. */
import {
  UPSTREAM_FIELDS,
  type ChatMessage,
  type Sampling,
  type Task,
  type UpstreamFields,
} from '../../inference/task.ts';
import { joinInstructions } from '../../upstream/strict-roles.ts';
import { invalidValue } from '../base/api-errors.ts';
import { isName, MAX_TOKENS } from '../base/ask-request.ts';
import { readFlag, readInteger, readNumber, type Fields } from './api-fields.ts';

export interface ApiRequest {
  readonly model: string;
  readonly task: Task;
  /** 0 means as many as the model's context allows. */
  readonly maxTokens: number;
  readonly isStreamed: boolean;
  /** Separates the prompt caches of an application's users (R6.1-7). */
  readonly cacheScope?: string;
}

export const PENALTIES = ['frequency_penalty', 'presence_penalty'];
export const MAX_TOP_LOGPROBS = 20;
const MAX_STOPS = 64;
const MAX_STOP_CHARACTERS = 1_000;

/** @param limitField the name of the token limit in `fields` */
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

export function generationRequest(fields: Fields, task: Task, maxTokens: number): ApiRequest {
  return {
    model: readModel(fields),
    task,
    maxTokens,
    isStreamed: readFlag(fields['stream'], 'stream'),
    cacheScope: JSON.stringify([fields['user'], fields['prompt_cache_key'], fields['safety_identifier']]),
  };
}

/** The limit is only a ceiling, so one above the maximum counts as the maximum. Some clients send the model's context. */
export function readTokenLimit(fields: Fields, param: string): number | undefined {
  const limit = fields[param] as number | undefined;
  if (limit === undefined) return undefined;
  if (!Number.isInteger(limit) || limit < 1) throw invalidValue(param, 'must be an integer of at least 1');
  return Math.min(limit, MAX_TOKENS);
}

export function readModel({ model }: Fields): string {
  if (!isName(model)) throw invalidValue('model', "must be a name from the gateway's model list");
  return model;
}

export function readSampling(fields: Fields, logprobs: number | undefined): Sampling {
  const temperature = readNumber(fields, 'temperature', 0, 2);
  const topP = readNumber(fields, 'top_p', 0, 1);
  const { seed, stop = [] } = fields;
  if (seed !== undefined && !Number.isSafeInteger(seed))
    throw invalidValue('seed', 'must be an integer between -2^53 and 2^53');
  const stops = readStops(stop, 'stop');
  return {
    ...(temperature === undefined ? {} : { temperature }),
    ...(topP === undefined ? {} : { topP }),
    ...(seed === undefined ? {} : { seed: seed as number }),
    ...(stops.length === 0 ? {} : { stop: stops }),
    ...(logprobs === undefined ? {} : { logprobs }),
  };
}

export function readStops(value: unknown, param: string): string[] {
  const stops: unknown[] = Array.isArray(value) ? value : [value];
  const isStop = (one: unknown): one is string =>
    typeof one === 'string' && one !== '' && one.length <= MAX_STOP_CHARACTERS;
  if (stops.length <= MAX_STOPS && stops.every(isStop)) return stops;
  throw invalidValue(param, `must be at most ${MAX_STOPS} strings of 1 to ${MAX_STOP_CHARACTERS} characters`);
}

/** The upstream server validates the contents of these fields. */
export function readUpstreamFields(fields: Fields): UpstreamFields {
  for (const name of PENALTIES) readNumber(fields, name, -2, 2);
  const { tools, tool_choice: choice = 'auto' } = fields;
  const isToolless = tools === undefined && (choice === 'auto' || choice === 'none');
  const unused = isToolless ? ['tool_choice', 'parallel_tool_calls'] : [];
  const names = UPSTREAM_FIELDS.filter((name) => fields[name] !== undefined && !unused.includes(name));
  return Object.fromEntries(names.map((name) => [name, fields[name]]));
}
