/** Translates a request to `/v1/messages` into a chat task. */
import { readFields, readInteger, readObject, type Fields } from '../api/api-fields.ts';
import { chatRequest, readStops, type ApiRequest } from '../api/api-request.ts';
import { invalidValue } from '../base/api-errors.ts';
import { MAX_TOKENS } from '../base/ask-request.ts';
import { readConversation } from './messages-content.ts';
import { MessageTools, readToolChoice } from './messages-tools.ts';

const FIELDS = [
  'model',
  'messages',
  'system',
  'max_tokens',
  'stream',
  'temperature',
  'top_p',
  'top_k',
  'stop_sequences',
  'tools',
  'tool_choice',
  'thinking',
  'output_config',
  'metadata',
  // These never leave the gateway. A prompt that needed `context_management` to fit gets an error.
  'cache_control',
  'context_management',
  'service_tier',
  'speed',
];
/** Open models have at most three levels. */
const EFFORTS: ReadonlyMap<unknown, string> = new Map([
  ['low', 'low'],
  ['medium', 'medium'],
  ['high', 'high'],
  ['xhigh', 'high'],
  ['max', 'high'],
]);
/** The smallest `budget_tokens` that count as medium and as high effort. */
const MEDIUM_BUDGET_TOKENS = 4_096;
const HIGH_BUDGET_TOKENS = 16_384;

export function readMessagesRequest(body: unknown): ApiRequest {
  const fields = readFields(body, '', FIELDS);
  const { output_config: output = {}, metadata = {}, thinking = { type: 'adaptive' } } = fields;
  const { effort, format } = readFields(output, 'output_config', ['effort', 'format']);
  const tools = new MessageTools(fields['tools'] ?? []);
  // The conversation can add and remove tools, so it is read first.
  const messages = readConversation(fields['system'] ?? '', fields['messages'], tools);
  const chat = {
    ...fields,
    ...readToolChoice(fields['tool_choice'] ?? { type: 'auto' }),
    tools: tools.functions,
    stop: readStops(fields['stop_sequences'] ?? [], 'stop_sequences'),
    reasoning_effort: readThinking(thinking, readEffort(effort)),
    response_format: format === undefined ? undefined : readFormat(format),
    user: (metadata as Fields)['user_id'],
  };
  return chatRequest(chat, messages, 'max_tokens');
}

function readEffort(effort: unknown): string | undefined {
  if (effort === undefined || EFFORTS.has(effort)) return EFFORTS.get(effort);
  throw invalidValue('output_config.effort', `must be one of ${[...EFFORTS.keys()].join(', ')}`);
}

/** Returns the chat's `reasoning_effort`. Undefined leaves the choice to the model. */
function readThinking(thinking: unknown, effort: string | undefined): string | undefined {
  const fields = readFields(thinking, 'thinking', ['type', 'budget_tokens', 'display']);
  switch (fields['type']) {
    case 'disabled':
      return 'none';
    case 'adaptive':
      return effort;
    case 'enabled':
      return effort ?? effortOfBudget(readInteger(fields, 'budget_tokens', MAX_TOKENS));
    default:
      throw invalidValue('thinking.type', 'must be one of adaptive, enabled, disabled');
  }
}

function effortOfBudget(budgetTokens = MEDIUM_BUDGET_TOKENS): string {
  if (budgetTokens >= HIGH_BUDGET_TOKENS) return 'high';
  return budgetTokens >= MEDIUM_BUDGET_TOKENS ? 'medium' : 'low';
}

function readFormat(format: unknown): object {
  const path = 'output_config.format';
  const { type, schema } = readFields(format, path, ['type', 'schema']);
  if (type !== 'json_schema') throw invalidValue(`${path}.type`, 'must be "json_schema"');
  return { type, json_schema: { name: 'output', schema: readObject(schema, `${path}.schema`) } };
}
