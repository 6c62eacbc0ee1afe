/** Translates the tools of a Messages request into the functions of a chat. */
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

const TOOL_FIELDS = [
  'type',
  'name',
  'description',
  'input_schema',
  'input_examples',
  'strict',
  'defer_loading',
];
const IGNORED_FIELDS = ['cache_control', 'eager_input_streaming', 'allowed_callers'];
const CHOICES: ReadonlyMap<unknown, string> = new Map([
  ['auto', 'auto'],
  ['any', 'required'],
  ['none', 'none'],
]);

/** The model sees a deferred tool only once the conversation refers to it, which keeps an agent's prompt short. */
export class MessageTools {
  private readonly defined = new Map<string, object>();
  private readonly offered = new Set<string>();

  constructor(tools: unknown) {
    readList(tools, 'tools', (tool, path) => {
      const name = this.define(tool, path);
      if (!readFlag((tool as Fields)['defer_loading'] ?? false, `${path}.defer_loading`)) this.offer(name);
    });
  }

  /** The offered tools in the chat form, or undefined if there are none. */
  get functions(): object[] | undefined {
    const functions = [...this.offered].flatMap((name) => this.defined.get(name) ?? []);
    return functions.length === 0 ? undefined : functions;
  }

  offer(name: string): void {
    this.offered.add(name);
  }

  withdraw(name: string): void {
    this.offered.delete(name);
  }

  /** Reads the `tool` of a `tool_addition` or `tool_removal` block, and returns its name. */
  readChange(tool: unknown, path: string): string {
    const { definition, name } = readFields(tool, path, ['type', 'name', 'definition']);
    return definition === undefined
      ? readString(name, `${path}.name`)
      : this.define(definition, `${path}.definition`);
  }

  private define(tool: unknown, path: string): string {
    const type = readString(typeOf(tool) ?? 'custom', `${path}.type`);
    if (type !== 'custom')
      throw unsupportedParameter(
        path,
        `Only Anthropic's own models have the tool "${type.slice(0, 80)}"; turn it off, or define a tool with an input_schema`,
      );
    const fields = readFields(tool, path, [...TOOL_FIELDS, ...IGNORED_FIELDS]);
    const name = readString(fields['name'], `${path}.name`);
    const parameters = readObject(fields['input_schema'], `${path}.input_schema`);
    const { description = '', input_examples: examples, strict } = fields;
    const text = readString(description, `${path}.description`);
    const about = examples === undefined ? text : `${text}\n\nExample inputs: ${JSON.stringify(examples)}`;
    this.defined.set(name, { type: 'function', function: { name, description: about, parameters, strict } });
    return name;
  }
}

/** Returns the chat's `tool_choice` and `parallel_tool_calls`. Defaults are left out. */
export function readToolChoice(choice: unknown): Fields {
  const fields = readFields(choice, 'tool_choice', ['type', 'name', 'disable_parallel_tool_use']);
  const { type, name, disable_parallel_tool_use: isSingle } = fields;
  const chosen =
    type === 'tool'
      ? { type: 'function', function: { name: readString(name, 'tool_choice.name') } }
      : CHOICES.get(type);
  if (chosen === undefined) throw invalidValue('tool_choice.type', 'must be one of auto, any, tool, none');
  return {
    tool_choice: chosen === 'auto' ? undefined : chosen,
    parallel_tool_calls: readFlag(isSingle, 'tool_choice.disable_parallel_tool_use') ? false : undefined,
  };
}
