/** Translates a request to `/responses` into a chat task. */
import type { ChatMessage } from '../../inference/task.ts';
import { joinMessages } from '../../upstream/strict-roles.ts';
import { invalidValue, unsupportedParameter, type ApiError } from '../base/api-errors.ts';
import { readFields, readList, readString, typeOf, type Fields } from '../api/api-fields.ts';
import { chatRequest, type ApiRequest } from '../api/api-request.ts';
import { ECHOED_FIELDS, readContent, readRole } from './openai-messages.ts';
import { GENERATION_FIELDS } from './openai-requests.ts';
import type { CallerItems } from './recent-items.ts';
import { chatNameOf, readNamespace, ResponseTools } from './responses-tools.ts';

export interface ResponsesRequest extends ApiRequest {
  /** The answer repeats these. */
  readonly settings: object;
  readonly tools: ResponseTools;
  readonly mayKeepItems: boolean;
}

const STATEFUL_FIELDS = ['previous_response_id', 'conversation'];
/** The settings that a response repeats, with their defaults. */
const SETTINGS = {
  instructions: null,
  max_output_tokens: null,
  metadata: {},
  parallel_tool_calls: true,
  reasoning: null,
  temperature: null,
  text: { format: { type: 'text' } },
  tool_choice: 'auto',
  tools: [],
  top_p: null,
};
const FIELDS = [
  ...GENERATION_FIELDS,
  ...STATEFUL_FIELDS,
  ...Object.keys(SETTINGS),
  'input',
  'include',
  'top_logprobs',
  'chat_template_kwargs',
  // `max_tool_calls` limits only built-in tools. An overlong input is an error whatever `truncation` says.
  'max_tool_calls',
  'truncation',
];
/** Together with the largest body, this stays below `MAX_PROMPT_BYTES`. */
const MAX_REFERENCED_BYTES = 1_000_000;

export function readResponsesRequest(body: unknown, recent: CallerItems): ResponsesRequest {
  const fields = readFields(body, '', FIELDS);
  const stateful = STATEFUL_FIELDS.find((name) => name in fields);
  if (stateful !== undefined)
    throw unsupportedParameter(stateful, 'The gateway stores no conversations, so send all turns in input');
  const { input, instructions = '', text = {}, reasoning = {}, include = [] } = fields;
  const messages = readInput(typeof input === 'string' ? [{ role: 'user', content: input }] : input, recent);
  if (instructions !== '')
    messages.unshift({ role: 'system', content: readString(instructions, 'instructions') });
  if (messages.length === 0) throw invalidValue('input', 'must have at least one message');
  const { format, verbosity } = readFields(text, 'text', ['format', 'verbosity']);
  const tools = new ResponseTools(fields['tools'] ?? []);
  const chat = {
    ...fields,
    tools: tools.functions.length === 0 ? undefined : tools.functions,
    tool_choice: tools.readChoice(fields['tool_choice']),
    response_format: typeOf(format) === 'json_schema' ? nestSchema(format as Fields) : format,
    verbosity,
    reasoning_effort: readFields(reasoning, 'reasoning', ['effort', 'summary', 'generate_summary'])['effort'],
    logprobs: readList(include, 'include', readString).includes('message.output_text.logprobs'),
  };
  const settings = Object.entries(SETTINGS).map(
    ([name, fallback]) => [name, fields[name] ?? fallback] as const,
  );
  return {
    ...chatRequest(chat, messages, 'max_output_tokens'),
    settings: { ...Object.fromEntries(settings), tools: tools.offered },
    tools,
    mayKeepItems: fields['store'] !== false,
  };
}

/** Converts `{ type: 'json_schema', name }` to the chat form, `{ type: 'json_schema', json_schema: { name } }`. */
function nestSchema({ type, ...rest }: Fields): object {
  return { type, json_schema: rest };
}

function readInput(input: unknown, recent: CallerItems): ChatMessage[] {
  let referencedBytes = 0;
  const items = readList(input, 'input', (item, path) => {
    if (typeOf(item) !== 'item_reference') return readItem(item, path);
    const json = recent.get(readString((item as Fields)['id'], `${path}.id`));
    if (json === undefined) throw badReference(path, 'refers to an item that this gateway does not have');
    referencedBytes += Buffer.byteLength(json);
    if (referencedBytes > MAX_REFERENCED_BYTES)
      throw badReference(path, 'exceeds the limit of 1 MB of referenced items');
    return readItem(JSON.parse(json), path);
  });
  // One answer's reasoning, text and tool calls are separate items here, but one message in a chat.
  const turns: ChatMessage[][] = [];
  items.forEach((item, i) => {
    if (isAnswerText(item) && isAnswerText(items[i - 1])) turns.at(-1)!.push(item);
    else turns.push([item]);
  });
  return turns.map((turn) => (isAnswerText(turn[0]) ? joinMessages(turn, '\n') : turn[0]));
}

function isAnswerText(item: ChatMessage | undefined): boolean {
  return item?.role === 'assistant' && item.parts === undefined;
}

function badReference(path: string, problem: string): ApiError {
  const remedy = 'Send the item itself (in the Vercel AI SDK, set providerOptions.openai.store to false)';
  return invalidValue(path, `${problem}. ${remedy}`);
}

function readItem(item: unknown, path: string): ChatMessage {
  const read = (...known: string[]): Fields => readFields(item, path, ['type', ...known, ...ECHOED_FIELDS]);
  switch (typeOf(item) ?? 'message') {
    case 'message': {
      const { role, content } = read('role', 'content');
      return { role: readRole(role, `${path}.role`), ...readContent(content, `${path}.content`) };
    }
    case 'reasoning': {
      const { content = '', summary = '' } = read('content', 'summary', 'encrypted_content');
      const reasoning =
        readContent(content, `${path}.content`).content || readContent(summary, `${path}.summary`).content;
      return { role: 'assistant', content: '', reasoning };
    }
    case 'function_call': {
      const call = read('call_id', 'name', 'namespace', 'arguments');
      const text = (name: string): string => readString(call[name], `${path}.${name}`);
      const namespace = 'namespace' in call && {
        namespace: readNamespace(call['namespace'], `${path}.namespace`),
      };
      const called = { name: chatNameOf({ name: text('name'), ...namespace }), arguments: text('arguments') };
      return {
        role: 'assistant',
        content: '',
        toolCalls: [{ id: text('call_id'), type: 'function', function: called }],
      };
    }
    case 'function_call_output': {
      const { call_id: id, output } = read('call_id', 'output', 'name', 'namespace');
      return {
        role: 'tool',
        toolCallId: readString(id, `${path}.call_id`),
        ...readContent(output, `${path}.output`),
      };
    }
    default:
      throw unsupportedParameter(path, 'Send only messages, reasoning, function calls and their outputs');
  }
}
