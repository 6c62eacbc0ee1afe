/** Reads the fields of OpenAI and Anthropic requests. Every error names its field. */
import { invalidValue, unsupportedParameter } from '../base/api-errors.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** Values, as JSON, that ask for the default behaviour. Many clients send them with every request. */
const DEFAULTS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    n: '1',
    best_of: '1',
    echo: 'false',
    logprobs: 'false',
    top_logprobs: '0',
    background: 'false',
    suffix: '""',
    modalities: '["text"]',
    verbosity: '"medium"',
    format: '{"type":"text"}',
    chat_template_kwargs: '{}',
    logit_bias: '{}',
    frequency_penalty: '0',
    presence_penalty: '0',
    response_format: '{"type":"text"}',
    tools: '[]',
    tool_calls: '[]',
  }),
);

/** Returns an object's fields, omitting null and default values. Throws on any remaining unknown field. */
export function readFields(value: unknown, path: string, known: readonly string[]): Fields {
  const fields: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(readObject(value, path))) {
    if (field === null || (DEFAULTS.has(name) && DEFAULTS.get(name) === JSON.stringify(field))) continue;
    if (!known.includes(name))
      throw unsupportedParameter(`${path}${path === '' ? '' : '.'}${name.slice(0, 80)}`);
    fields[name] = field;
  }
  return fields;
}

export function readObject(value: unknown, path: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw path === ''
    ? invalidValue('body', 'must be a JSON object, sent with Content-Type: application/json')
    : invalidValue(path, 'must be an object');
}

export function readString(value: unknown, param: string): string {
  if (typeof value !== 'string') throw invalidValue(param, 'must be a string');
  return value;
}

export function readNumber(fields: Fields, param: string, least: number, most: number): number | undefined {
  const value = fields[param];
  if (value === undefined || (typeof value === 'number' && value >= least && value <= most)) return value;
  throw invalidValue(param, `must be a number from ${least} to ${most}`);
}

export function readInteger(fields: Fields, param: string, most: number, least = 1): number | undefined {
  const value = fields[param] as number | undefined;
  if (value === undefined || (Number.isInteger(value) && value >= least && value <= most)) return value;
  throw invalidValue(param, `must be an integer from ${least} to ${most}`);
}

export function readFlag(value: unknown, param: string): boolean {
  if (value !== undefined && typeof value !== 'boolean') throw invalidValue(param, 'must be true or false');
  return value === true;
}

export function readList<T>(value: unknown, path: string, read: (item: unknown, path: string) => T): T[] {
  if (!Array.isArray(value)) throw invalidValue(path, 'must be a list');
  return value.map((item, i) => read(item, `${path}[${i}]`));
}

export function typeOf(value: unknown): unknown {
  return (value as Fields | null | undefined)?.['type'];
}
