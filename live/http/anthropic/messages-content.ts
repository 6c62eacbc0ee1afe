/** Translates the system prompt and the turns of a Messages request into chat messages. */
import { ImageText } from '../../inference/image-json.ts';
import type { ChatMessage, ContentPart } from '../../inference/task.ts';
import { joinMessages, joinRuns } from '../../upstream/strict-roles.ts';
import {
  readFields,
  readFlag,
  readList,
  readObject,
  readString,
  typeOf,
  type Fields,
} from '../api/api-fields.ts';
import { invalidValue, unsupportedParameter } from '../base/api-errors.ts';
import type { MessageTools } from './messages-tools.ts';

type Role = ChatMessage['role'];

/** Fields of a block that no model reads. */
const IGNORED_FIELDS = ['cache_control', 'citations', 'caller', 'signature', 'parsed_output'];
/** Claude Code starts its system prompt with this line for Anthropic's servers. It varies, and would defeat the prompt cache. */
const ATTRIBUTION = /^x-anthropic-billing-header:.*\n?/;
const NOT_BASE64 = /[^\w+/=-]/;

export function readConversation(
  system: unknown,
  turns: unknown,
  tools: MessageTools,
): readonly ChatMessage[] {
  const instructions = readContent(system, 'system', 'system', tools)
    .map((block) => ({ ...block, content: block.content.replace(ATTRIBUTION, '') }))
    .filter(({ content, parts }) => content !== '' || parts !== undefined);
  const blocks = readList(turns, 'messages', (turn, path) => readTurn(turn, path, tools)).flat();
  if (blocks.length === 0) throw invalidValue('messages', 'must be a list of at least one message');
  return joinRuns([...instructions, ...blocks]);
}

/** Returns one message for each block. Tool results come first, because they must follow their calls. */
function readTurn(turn: unknown, path: string, tools: MessageTools): ChatMessage[] {
  const { role, content = [] } = readFields(turn, path, ['role', 'content']);
  if (role !== 'user' && role !== 'assistant' && role !== 'system')
    throw invalidValue(`${path}.role`, 'must be one of user, assistant, system');
  // Many chat templates skip or reject a system message among the turns, so it joins the user's turn.
  const blocks = readContent(content, `${path}.content`, role === 'system' ? 'user' : role, tools);
  const isResult = (block: ChatMessage): boolean => block.role === 'tool';
  return [...blocks.filter(isResult), ...blocks.filter((block) => !isResult(block))];
}

function readContent(content: unknown, path: string, role: Role, tools: MessageTools): ChatMessage[] {
  if (typeof content === 'string') return [{ role, content }];
  if (!Array.isArray(content)) throw invalidValue(path, 'must be a string or a list of blocks');
  return readList(content, path, (block, blockPath) => readBlock(block, blockPath, role, tools));
}

function readBlock(block: unknown, path: string, role: Role, tools: MessageTools): ChatMessage {
  const read = (...known: string[]): Fields => readFields(block, path, ['type', ...known, ...IGNORED_FIELDS]);
  const text = (value: unknown, name: string): string => readString(value, `${path}.${name}`);
  const requireRole = (needed: Role): void => {
    if (role !== needed) throw invalidValue(path, `is allowed only in a message with the role ${needed}`);
  };
  const type = text(typeOf(block), 'type');
  switch (type) {
    case 'text':
      return { role, content: text(read('text')['text'], 'text') };
    case 'image':
      return { role, content: '', parts: [readImage(read('source')['source'], `${path}.source`)] };
    case 'document':
      return { role, content: readDocument(read('source', 'title', 'context'), path) };
    case 'thinking':
      requireRole('assistant');
      return { role, content: '', reasoning: text(read('thinking')['thinking'], 'thinking') };
    case 'redacted_thinking':
      return { role, content: '' };
    case 'tool_use': {
      requireRole('assistant');
      const { id, name, input } = read('id', 'name', 'input');
      const called = {
        name: text(name, 'name'),
        arguments: JSON.stringify(readObject(input, `${path}.input`)),
      };
      return { role, content: '', toolCalls: [{ id: text(id, 'id'), type: 'function', function: called }] };
    }
    case 'tool_result':
      requireRole('user');
      return readToolResult(read('tool_use_id', 'content', 'is_error'), path, tools);
    case 'tool_reference':
      return offerTool(text(read('tool_name')['tool_name'], 'tool_name'), role, tools);
    case 'tool_addition':
      return offerTool(tools.readChange(read('tool')['tool'], `${path}.tool`), role, tools);
    case 'tool_removal': {
      const name = tools.readChange(read('tool')['tool'], `${path}.tool`);
      tools.withdraw(name);
      return { role, content: `The tool ${name} is no longer available.` };
    }
    default:
      throw unsupportedParameter(
        path,
        `Its type is "${type.slice(0, 80)}"; send only text, images, thinking, tool calls and their results`,
      );
  }
}

function offerTool(name: string, role: Role, tools: MessageTools): ChatMessage {
  tools.offer(name);
  return { role, content: `The tool ${name} is now available.` };
}

function readToolResult(fields: Fields, path: string, tools: MessageTools): ChatMessage {
  const { tool_use_id: id, content = '', is_error: isError } = fields;
  // A chat has no field for a failed call.
  const mark: ChatMessage = { role: 'tool', content: readFlag(isError, `${path}.is_error`) ? 'Error:' : '' };
  const blocks = readContent(content, `${path}.content`, 'tool', tools);
  return { ...joinMessages([mark, ...blocks], '\n'), toolCallId: readString(id, `${path}.tool_use_id`) };
}

function readImage(source: unknown, path: string): ContentPart {
  if (typeOf(source) !== 'base64')
    throw unsupportedParameter(path, 'Nodes do not fetch URLs or files, so send the image as base64');
  const { media_type: given, data } = readFields(source, path, ['type', 'media_type', 'data']);
  const prefix = `data:${readString(given, `${path}.media_type`)};base64,`;
  if (!/^data:image\/[\w.+-]{1,100};base64,$/.test(prefix))
    throw invalidValue(`${path}.media_type`, 'must be a type such as image/png');
  if (typeof data !== 'string' || NOT_BASE64.test(data)) throw invalidValue(`${path}.data`, 'must be base64');
  return { type: 'image_url', image_url: { url: new ImageText(Buffer.from(prefix + data, 'latin1')) } };
}

function readDocument({ source, title = '', context = '' }: Fields, path: string): string {
  if (typeOf(source) !== 'text')
    throw unsupportedParameter(
      `${path}.source`,
      'Models cannot read PDFs, so send the text or images of the pages',
    );
  const { data } = readFields(source, `${path}.source`, ['type', 'media_type', 'data']);
  const texts = [
    readString(title, `${path}.title`),
    readString(context, `${path}.context`),
    readString(data, `${path}.source.data`),
  ];
  return texts.filter((text) => text !== '').join('\n\n');
}
