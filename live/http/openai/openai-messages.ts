/** Reads the messages of a chat request, and the content parts of both chat and `/responses` requests. */
import { isInlineImage, type ChatMessage, type ContentPart, type ToolCall } from '../../inference/task.ts';
import { invalidValue, unsupportedParameter } from '../base/api-errors.ts';
import { readFields, readList, readString, typeOf } from '../api/api-fields.ts';

const ROLES: ReadonlyMap<unknown, ChatMessage['role']> = new Map([
  ['system', 'system'],
  ['developer', 'system'],
  ['user', 'user'],
  ['assistant', 'assistant'],
  ['tool', 'tool'],
]);
const TEXT_TYPES: readonly unknown[] = [
  'text',
  'input_text',
  'output_text',
  'summary_text',
  'reasoning_text',
];
const MESSAGE_FIELDS = [
  'role',
  'content',
  'name',
  'tool_calls',
  'tool_call_id',
  'reasoning_content',
  'reasoning',
];

/** Fields that clients leave in an answer, or add to it, before they send it back. No model reads them. */
export const ECHOED_FIELDS = [
  'id',
  'index',
  'status',
  'phase',
  'annotations',
  'logprobs',
  'parsed',
  'parsed_arguments',
  'cache_control',
  'provider_specific_fields',
];

export function readMessage(value: unknown, path: string): ChatMessage {
  const fields = readFields(value, path, [...MESSAGE_FIELDS, ...ECHOED_FIELDS]);
  const role = readRole(fields['role'], `${path}.role`);
  const {
    name,
    tool_calls: calls,
    tool_call_id: callId,
    content = role === 'assistant' ? '' : null,
  } = fields;
  const reasoning = readString(
    fields['reasoning_content'] ?? fields['reasoning'] ?? '',
    `${path}.reasoning_content`,
  );
  return {
    role,
    ...readContent(content, `${path}.content`),
    ...(reasoning !== '' && { reasoning }),
    ...(name !== undefined && { name: readString(name, `${path}.name`) }),
    ...(calls !== undefined && { toolCalls: readList(calls, `${path}.tool_calls`, readToolCall) }),
    ...(callId !== undefined && { toolCallId: readString(callId, `${path}.tool_call_id`) }),
  };
}

export function readRole(value: unknown, path: string): ChatMessage['role'] {
  const role = ROLES.get(value);
  if (role === undefined) throw invalidValue(path, `must be one of ${[...ROLES.keys()].join(', ')}`);
  return role;
}

export function readContent(value: unknown, path: string): Pick<ChatMessage, 'content' | 'parts'> {
  if (!Array.isArray(value)) return { content: readString(value, path) };
  const parts = readList(value, path, readPart);
  return parts.every((part) => part.type === 'text')
    ? { content: parts.map(({ text }) => text).join('\n') }
    : { content: '', parts };
}

function readPart(part: unknown, path: string): ContentPart {
  const type = typeOf(part);
  if (TEXT_TYPES.includes(type)) {
    const { text } = readFields(part, path, ['type', 'text', ...ECHOED_FIELDS]);
    return { type: 'text', text: readString(text, `${path}.text`) };
  }
  if (type !== 'image_url' && type !== 'input_image')
    throw unsupportedParameter(path, 'Send only text and images');
  const fields = readFields(part, path, ['type', 'image_url', 'detail', ...ECHOED_FIELDS]);
  const given = fields['image_url'];
  const image = typeof given === 'string' || isInlineImage(given) ? { url: given } : given;
  const { url, detail = fields['detail'] } = readFields(image, `${path}.image_url`, ['url', 'detail']);
  if (!isInlineImage(url))
    throw unsupportedParameter(path, 'Nodes do not fetch URLs, so send the image as data:image/png;base64,…');
  return {
    type: 'image_url',
    image_url: { url, ...(detail !== undefined && { detail: readString(detail, `${path}.detail`) }) },
  };
}

function readToolCall(value: unknown, path: string): ToolCall {
  const call = readFields(value, path, ['id', 'type', 'function', ...ECHOED_FIELDS]);
  if (call['type'] !== 'function') throw invalidValue(`${path}.type`, 'must be "function"');
  const called = readFields(call['function'], `${path}.function`, ['name', 'arguments', ...ECHOED_FIELDS]);
  return {
    id: readString(call['id'], `${path}.id`),
    type: 'function',
    function: {
      name: readString(called['name'], `${path}.function.name`),
      arguments: readString(called['arguments'], `${path}.function.arguments`),
    },
  };
}
