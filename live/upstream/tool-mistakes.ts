/** Recognises the tool calls with which an agent would loop: it reports each mistake to the model, and pays for the next. */
import { isDeepStrictEqual } from 'node:util';
import type { ChatMessage, ToolCall } from '../inference/task.ts';
import { objectsIn } from './config.ts';
import { FaultyOutput, parseObject, unparsableOutput } from './errors.ts';
import type { GenerateTask } from './openai-dialect.ts';
import { CONVERTIBLE, fitOf, UNFIT } from './schema-fit.ts';

/** A model often corrects a mistake, so this many answers in a row may have one. A cut call costs far more tokens. */
const ALLOWED_MISTAKES = 2;
const ALLOWED_CUTS = 1;
/** The tags around an empty answer, such as those of empty reasoning, take fewer tokens than a call. */
const MAX_MARKUP_TOKENS = 8;
const REPEATED_MISTAKE =
  'three times in a row, the model called a tool that does not exist, or gave it wrong arguments; ask again, or use another model';
const CUT_CALL = "the token limit cut off the model's tool call; raise the limit, or ask for smaller steps";
const NO_ANSWER =
  'the model wrote neither an answer nor a tool call that its server accepts; ask again, or use another model';

/** Throws FaultyOutput. `isCut` is true if the token limit ended the answer, whose last call may then be incomplete. */
export function checkToolCalls(task: GenerateTask, calls: readonly ToolCall[], isCut: boolean): void {
  if (!isCut && calls.some((call) => call.function.name === '' || argumentsOf(call) === undefined))
    throw unparsableOutput();
  if (task.kind !== 'chat' || task.upstream.tools === undefined) return;
  const mistyped = calls.filter((call) => fitOfCall(task, call) === CONVERTIBLE);
  // The agent may have accepted a convertible type, so that counts only if the model repeats the same call.
  const isMistake = (call: ToolCall): boolean =>
    fitOfCall(task, call) === UNFIT || mistyped.some((other) => isSameCall(call, other));
  if (!calls.some(isMistake) || hasNewQuestion(task.messages)) return;
  const allowed = isCut ? ALLOWED_CUTS : ALLOWED_MISTAKES;
  const earlier = task.messages.filter(({ role }) => role === 'assistant').slice(-allowed);
  if (earlier.length === allowed && earlier.every(({ toolCalls }) => toolCalls?.some(isMistake)))
    throw new FaultyOutput(isCut ? CUT_CALL : REPEATED_MISTAKE);
}

/**
 * Throws FaultyOutput for an answer without text or calls, which an agent would take for success. Ollama returns one
 * after it has dropped a call that is cut off or matches no tool. After a tool's result, a model may have nothing to add.
 *
 * @param droppedTokens the tokens that the server generated but did not send
 */
export function checkEmptyAnswer(task: GenerateTask, droppedTokens: number, isCut: boolean): void {
  if (task.kind !== 'chat' || task.upstream.tools === undefined) return;
  if (droppedTokens > MAX_MARKUP_TOKENS) throw new FaultyOutput(isCut ? CUT_CALL : NO_ANSWER);
  const followsCall = task.messages.findLast(({ role }) => role === 'assistant')?.toolCalls?.length;
  if (!isCut && !followsCall && !task.sampling.stop?.length) throw new FaultyOutput(NO_ANSWER);
}

/** Returns true if a user has interrupted the rounds of calls. Some agents add a user message to every round themselves. */
function hasNewQuestion(messages: readonly ChatMessage[]): boolean {
  const answer = messages.findLastIndex(({ role }) => role === 'assistant');
  return messages.at(-1)?.role === 'user' && messages[answer - 1]?.role === 'tool';
}

function fitOfCall(task: GenerateTask, call: ToolCall): number {
  const functions = objectsIn(objectsIn(task.upstream.tools).map((tool) => tool['function']));
  const tool = functions.find(({ name }) => name === call.function.name);
  const given = argumentsOf(call);
  return tool === undefined || given === undefined ? UNFIT : fitOf(given, tool['parameters']);
}

function isSameCall(one: ToolCall, other: ToolCall): boolean {
  return one.function.name === other.function.name && isDeepStrictEqual(argumentsOf(one), argumentsOf(other));
}

function argumentsOf(call: ToolCall): Record<string, unknown> | undefined {
  return parseObject(call.function.arguments || '{}');
}
