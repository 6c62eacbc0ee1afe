/** Recognises the tool calls with which an agent would loop: it reports each mistake to the model, and pays for the next. */
import type { ToolCall } from '../inference/task.ts';
import { isObject, objectsIn } from './config.ts';
import { FaultyOutput, parseObject, unparsableOutput } from './errors.ts';
import type { GenerateTask } from './openai-dialect.ts';

/** Throws FaultyOutput. A model often corrects a wrong name or a missing argument, so only the second in a row counts. */
export function checkToolCalls(task: GenerateTask, calls: readonly ToolCall[]): void {
  if (calls.some((call) => call.function.name === '' || argumentsOf(call) === undefined))
    throw unparsableOutput();
  if (task.kind !== 'chat' || task.upstream.tools === undefined || task.messages.at(-1)?.role !== 'tool')
    return;
  const previous = task.messages.findLast(({ role }) => role === 'assistant')?.toolCalls ?? [];
  const wrongNames = previous.filter((call) => isWrong(task, call)).map((call) => call.function.name);
  if (calls.some((call) => wrongNames.includes(call.function.name) && isWrong(task, call)))
    throw new FaultyOutput(
      'the model keeps calling a tool that does not exist, or without its required arguments; ask again, or use another model',
    );
}

function isWrong(task: GenerateTask, call: ToolCall): boolean {
  const functions = objectsIn(objectsIn(task.upstream.tools).map((tool) => tool['function']));
  const tool = functions.find(({ name }) => name === call.function.name);
  if (tool === undefined) return true;
  const required = isObject(tool['parameters']) && tool['parameters']['required'];
  const given = argumentsOf(call) ?? {};
  return Array.isArray(required) && required.some((name: string) => !Object.hasOwn(given, name));
}

function argumentsOf(call: ToolCall): Record<string, unknown> | undefined {
  return parseObject(call.function.arguments || '{}');
}
