/** Validates the body of `POST /v1/ask`. */
import { MAX_NAME_BYTES } from '../../../core/schema/manifest.ts';
import { TRUST_LEVELS } from '../../../core/trust/attestation.ts';
import { WALL_SKEW_BOUND_US } from '../../../core/schema/request-spec.ts';
import { didYouMean, nearestSpelling } from '../../../core/kernel/did-you-mean.ts';
import type { Task } from '../../inference/task.ts';
import { isRegion, MAX_REGIONS } from '../../node/users-config.ts';
import type { InferenceRequest } from '../inference/gateway-user.ts';

const FIELDS = [
  'model',
  'text',
  'minTrust',
  'regions',
  'deadlineMs',
  'untilMs',
  'maxTokens',
  'stream',
  'history',
  'temperature',
];
export const MAX_TOKENS = 1_000_000;
/** Plain text is decoded greedily, and a small model may then repeat itself without end. */
export const DEFAULT_MAX_TOKENS = 512;
export const MAX_TEXT_CHARACTERS = 100_000;
const LEAST_DEADLINE_MS = 10;
const DEFAULT_DEADLINE_MS = 30_000;

/** Parses the body, or returns an error message. Without `regions`, the prompt never leaves the default regions (R5.3-4). */
export function readQuestion(
  body: unknown,
  defaults: PlacementTerms,
  maxDeadlineMs: number,
): InferenceRequest | string {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return 'a JSON object is expected, sent as application/json: {"model": "…", "text": "…"}';
  const fields = body as Record<string, unknown>;
  const unknown = findUnknownField(fields, FIELDS, 'a question');
  if (unknown !== null) return unknown;
  const { model, text, deadlineMs = DEFAULT_DEADLINE_MS } = fields;
  const { minTrust = defaults.minTrust, regions = defaults.regions } = fields;
  if (!isName(model)) return `model: the name of a model is expected, found ${describeValue(model)}`;
  if (typeof text !== 'string' || text === '' || text.length > MAX_TEXT_CHARACTERS)
    return `text: a text of 1 to ${MAX_TEXT_CHARACTERS} characters is expected, found ${describeLength(text)}`;
  const terms = readPlacementTerms(minTrust, regions);
  if (typeof terms === 'string') return terms;
  const isTime = Number.isInteger(deadlineMs);
  if (!isTime || (deadlineMs as number) < LEAST_DEADLINE_MS || (deadlineMs as number) > maxDeadlineMs)
    return `deadlineMs: a whole number of ${LEAST_DEADLINE_MS} to ${maxDeadlineMs} is expected, found ${describeValue(deadlineMs)}`;
  const until = fields['untilMs'] === undefined ? {} : { untilMs: fields['untilMs'] as number };
  if (until.untilMs !== undefined && !isValidExpiry(until.untilMs, maxDeadlineMs))
    return `untilMs: expected an expiry time in milliseconds since 1970, at most ${maxDeadlineMs} ms ahead; the gateway's time is ${Date.now()}`;
  const { maxTokens = DEFAULT_MAX_TOKENS, stream: isStreamed = false } = fields;
  if (maxTokens !== 0 && !isCount(maxTokens, MAX_TOKENS))
    return `maxTokens: a whole number of 1 to ${MAX_TOKENS} is expected, or 0 for no limit, found ${describeValue(maxTokens)}`;
  if (typeof isStreamed !== 'boolean')
    return `stream: true or false is expected, found ${describeValue(isStreamed)}`;
  const task = readTask(text, fields['history'] ?? [], fields['temperature']);
  if (typeof task === 'string') return task;
  return { model, task, maxTokens, isStreamed, ...terms, deadlineMs: deadlineMs as number, ...until };
}

/** `history` holds the earlier turns of a conversation: a question, its answer, the next question and so on. */
function readTask(text: string, history: unknown, temperature: unknown = 0): Task | string {
  if (!Array.isArray(history) || history.length % 2 !== 0 || !history.every((one) => typeof one === 'string'))
    return 'history: a list of texts is expected, in which each question is followed by its answer';
  if (typeof temperature !== 'number' || temperature < 0 || temperature > 2)
    return `temperature: a number from 0 to 2 is expected, found ${describeValue(temperature)}`;
  if (history.length === 0 && temperature === 0) return { kind: 'text', text };
  const messages = [...history, text].map(
    (content, i) => ({ role: i % 2 === 0 ? 'user' : 'assistant', content }) as const,
  );
  return { kind: 'chat', messages, sampling: { temperature }, upstream: {} };
}

export function isCount(value: unknown, most: number): value is number {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most;
}

/** Tolerated clock skew. */
const MAX_SKEW_MS = WALL_SKEW_BOUND_US / 1_000;

function isValidExpiry(untilMs: unknown, maxDeadlineMs: number): boolean {
  const aheadMs = Number.isSafeInteger(untilMs) ? (untilMs as number) - Date.now() : NaN;
  return aheadMs > -MAX_SKEW_MS && aheadMs <= maxDeadlineMs + MAX_SKEW_MS;
}

/** Returns an error message for the first unknown field, or null. */
export function findUnknownField(
  fields: Readonly<Record<string, unknown>>,
  known: readonly string[],
  what: string,
): string | null {
  const unknown = Object.keys(fields).find((field) => !known.includes(field));
  if (unknown === undefined) return null;
  const hint = didYouMean(nearestSpelling(unknown, known)) || `there are ${known.join(', ')}`;
  return `${describeValue(unknown)} is not a field of ${what}; ${hint}`;
}

/** Restrictions on which nodes may process a request. */
export interface PlacementTerms {
  readonly minTrust: number;
  readonly regions: readonly string[];
}

/** Parses the restrictions, or returns an error message. */
export function readPlacementTerms(minTrust: unknown, regions: unknown): PlacementTerms | string {
  const level = typeof minTrust === 'string' ? TRUST_LEVELS.findIndex((name) => name === minTrust) : minTrust;
  if (!Number.isInteger(level) || (level as number) < 1 || (level as number) > 4)
    return `minTrust: 1 to 4 or one of ${TRUST_LEVELS.slice(1).join(', ')} is expected, found ${describeValue(minTrust)}`;
  if (!Array.isArray(regions) || regions.length === 0 || regions.length > MAX_REGIONS)
    return `regions: a list of 1 to ${MAX_REGIONS} regions is expected, found ${describeValue(regions)}`;
  const badRegion: unknown = regions.find((region) => !isRegion(region));
  if (badRegion !== undefined)
    return `regions: paths such as "eu" or "eu/fr" are expected, found ${describeValue(badRegion)}`;
  return { minTrust: level as number, regions: regions as string[] };
}

/** Returns true if the value is a valid name in the protocol. */
export function isName(value: unknown): value is string {
  if (typeof value !== 'string' || value === '' || Buffer.byteLength(value) > MAX_NAME_BYTES) return false;
  return !/[\p{Cc}\p{Cs}]/u.test(value);
}

/** Describes a text by its length only, because errors must not quote private text. */
export function describeLength(text: unknown): string {
  if (typeof text === 'string') return `${text.length} characters`;
  return text === undefined ? 'nothing' : `a value of type ${text === null ? 'null' : typeof text}`;
}

export function describeValue(value: unknown): string {
  return value === undefined ? 'nothing' : JSON.stringify(value).slice(0, 80);
}
