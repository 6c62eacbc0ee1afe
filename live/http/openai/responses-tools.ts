/** Translates the tools of a `/responses` request into the flat list of functions that a chat has, and their names back. */
import { createHash } from 'node:crypto';
import { invalidValue, unsupportedParameter, type ApiError } from '../base/api-errors.ts';
import { readFields, readList, readString, typeOf, type Fields } from '../api/api-fields.ts';

/** A function, as the client names it. */
export interface FunctionName {
  readonly name: string;
  readonly namespace?: string;
}

/** Tools that OpenAI's servers run. Clients declare them by default, and expect that a model may leave them unused. */
const HOSTED_TYPES = /^(web_search\w*|file_search|code_interpreter|image_generation|mcp)$/;
const FUNCTION_FIELDS = ['type', 'name', 'description', 'parameters', 'strict'];
/** The longest name of a function in OpenAI's chat API. */
const MAX_CHAT_NAME = 64;
const HASH_CHARACTERS = 8;
/** Each function repeats its namespace's name, so a long one would multiply the work. */
const MAX_NAMESPACE = 256;

export class ResponseTools {
  /** The request's tools without the hosted ones. The response repeats this list. */
  readonly offered: unknown[] = [];
  /** The functions in the chat form. */
  readonly functions: object[] = [];
  private readonly byChatName = new Map<string, FunctionName>();
  private hostedType: string | undefined;

  constructor(tools: unknown) {
    readList(tools, 'tools', (tool, path) => {
      const type = typeOf(tool);
      if (isHosted(type)) this.hostedType = type;
      else if (type === 'namespace') this.addNamespace(tool, path);
      else this.addFunction(tool, path);
      if (!isHosted(type)) this.offered.push(tool);
    });
  }

  /** Converts `tool_choice` to the chat form. Throws if only a hosted tool could satisfy it. */
  readChoice(choice: unknown): unknown {
    const type = typeOf(choice);
    if (isHosted(type)) throw forcedHostedTool(type);
    if (choice === 'required' && this.functions.length === 0 && this.hostedType !== undefined)
      throw forcedHostedTool(this.hostedType);
    if (typeof choice !== 'object') return choice;
    const { name } = readFunction(choice, 'tool_choice');
    const chosen = this.resolve(readString(name, 'tool_choice.name'));
    return { type: 'function', function: { name: chatNameOf(chosen) } };
  }

  /**
   * Returns the client's name for a function. A name without its namespace is accepted if only one function has it:
   * `tool_choice` has no field for a namespace, and a model may take the short name from its instructions.
   */
  resolve(name: string): FunctionName {
    const exact = this.byChatName.get(name);
    if (exact !== undefined) return exact;
    const matches = [...this.byChatName.values()].filter((one) => one.name === name);
    return matches.length === 1 ? matches[0] : { name };
  }

  private addNamespace(tool: unknown, path: string): void {
    const fields = readFields(tool, path, ['type', 'name', 'description', 'tools']);
    const namespace = readNamespace(fields['name'], `${path}.name`);
    const about = readString(fields['description'] ?? '', `${path}.description`);
    const first = this.functions.length;
    readList(fields['tools'] ?? [], `${path}.tools`, (inner, innerPath) => {
      // A chat has no place for the namespace's description, so its first function carries it.
      const preface = about !== '' && this.functions.length === first ? `${namespace}: ${about}` : undefined;
      this.addFunction(inner, innerPath, namespace, preface);
    });
  }

  private addFunction(tool: unknown, path: string, namespace?: string, preface?: string): void {
    const { name, description, parameters, strict } = readFunction(tool, path);
    const own = { name: readString(name, `${path}.name`), ...(namespace !== undefined && { namespace }) };
    const chatName = chatNameOf(own);
    const other = this.byChatName.get(chatName);
    if (other !== undefined && other.namespace !== namespace)
      throw invalidValue(`${path}.name`, `and another tool both become "${chatName}"; rename one of them`);
    this.byChatName.set(chatName, own);
    const text =
      preface === undefined
        ? description
        : `${preface}\n\n${readString(description ?? '', `${path}.description`)}`;
    this.functions.push({
      type: 'function',
      function: { name: chatName, description: text, parameters, strict },
    });
  }
}

/** Returns the name that the model sees. It does not depend on the other tools, so earlier calls keep their names. */
export function chatNameOf({ name, namespace }: FunctionName): string {
  if (namespace === undefined) return name;
  const joined = `${namespace}__${name}`;
  if (joined.length <= MAX_CHAT_NAME) return joined;
  const hash = createHash('sha256').update(joined).digest('hex').slice(0, HASH_CHARACTERS);
  // The end has the function's own name, which tells the model most.
  return `${hash}_${joined.slice(HASH_CHARACTERS + 1 - MAX_CHAT_NAME)}`;
}

export function readNamespace(value: unknown, path: string): string {
  const namespace = readString(value, path);
  if (namespace.length > MAX_NAMESPACE)
    throw invalidValue(path, `must have at most ${MAX_NAMESPACE} characters`);
  return namespace;
}

function readFunction(tool: unknown, path: string): Fields {
  const type = typeOf(tool);
  if (type === 'function') return readFields(tool, path, FUNCTION_FIELDS);
  const found = readString(type, `${path}.type`).slice(0, 80);
  throw unsupportedParameter(path, `Its type is "${found}"; turn it off, or use the type "function"`);
}

function isHosted(type: unknown): type is string {
  return typeof type === 'string' && HOSTED_TYPES.test(type);
}

function forcedHostedTool(type: string): ApiError {
  return unsupportedParameter(
    'tool_choice',
    `It forces the hosted tool "${type.slice(0, 80)}", which the gateway cannot run; set it to "auto"`,
  );
}
