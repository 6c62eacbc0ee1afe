/**
 * Keeps callers apart in Ollama's prompt cache (R6.1-7), by starting each caller's chats with a different comment.
 *
 * Ollama has no option for this. It reuses any common prefix, from each of its slots and from a store of evicted prompts,
 * so overwriting the last prompt is not enough.
 */
import type { ChatMessage } from '../inference/task.ts';
import { isObject } from './config.ts';
import type { GenerateTask } from './openai-dialect.ts';
import { joinMessages } from './strict-roles.ts';

/** The facts about a model's chat template that decide where the marker goes. */
export interface TemplateLayout {
  /** False if the template drops system messages, or moves them to the last turn. */
  readonly isSystemFirst: boolean;
  /** The system prompt of a chat that has none. Undefined if the model has one that the node cannot repeat. */
  readonly ownSystem: string | undefined;
}

/** With this layout, the marker precedes all text and displaces none, whatever the template does. */
export const UNKNOWN_LAYOUT: TemplateLayout = { isSystemFirst: false, ownSystem: undefined };

const SYSTEM = 'SystemProbe';
const USER = 'UserProbe';

/**
 * Learns the layout from two sample conversations.
 * @param system the system prompt from the model's Modelfile, or ''
 * @param render returns the prompt that Ollama would build, or '' if it does not say
 */
export async function readLayout(
  system: string,
  render: (messages: readonly ChatMessage[]) => Promise<string>,
): Promise<TemplateLayout> {
  const question = { role: 'user', content: USER } as const;
  const opening = async (...messages: ChatMessage[]): Promise<string> => {
    const prompt = await render(messages);
    return prompt.slice(0, Math.max(0, prompt.indexOf(USER)));
  };
  const withSystem = await opening(
    { role: 'system', content: SYSTEM },
    question,
    { role: 'assistant', content: 'Yes.' },
    { role: 'user', content: 'Thanks.' },
  );
  if (!withSystem.includes(SYSTEM)) return UNKNOWN_LAYOUT;
  // Words that appear only without a system message are the template's default system prompt.
  const words = (await opening(question)).replace(system, '').match(/\p{L}+/gu) ?? [];
  const isRepeatable = words.every((word) => withSystem.includes(word));
  return { isSystemFirst: true, ownSystem: isRepeatable ? system : undefined };
}

/** Puts the marker before each kind of text that a template may write first: system text, turns and tools. */
export function markChat(
  task: Extract<GenerateTask, { kind: 'chat' }>,
  salt: string,
  layout: TemplateLayout,
): GenerateTask {
  const marker = `<!-- ${salt.slice(0, 8)} -->`;
  const { tools } = task.upstream;
  const upstream = { ...task.upstream, ...(Array.isArray(tools) && { tools: markTools(tools, marker) }) };
  return { ...task, messages: markMessages(task.messages, marker, layout), upstream };
}

function markMessages(
  given: readonly ChatMessage[],
  marker: string,
  { isSystemFirst, ownSystem }: TemplateLayout,
): ChatMessage[] {
  const messages = [...given];
  if (messages[0]?.role !== 'system' && ownSystem !== undefined)
    messages.unshift({ role: 'system', content: ownSystem });
  const hasSystem = messages[0]?.role === 'system';
  if (hasSystem) messages[0] = joinMessages([{ role: 'system', content: marker }, messages[0]], '\n');
  const firstTurn = messages.findIndex(({ role }) => role !== 'system');
  if (firstTurn >= 0 && !(hasSystem && isSystemFirst))
    messages.splice(firstTurn, 0, { role: 'user', content: marker });
  return messages;
}

function markTools(tools: readonly unknown[], marker: string): unknown[] {
  return tools.map((tool, i) => {
    if (i > 0 || !isObject(tool) || !isObject(tool['function'])) return tool;
    const { description } = tool['function'];
    const marked = typeof description === 'string' ? `${marker} ${description}` : marker;
    return { ...tool, function: { ...tool['function'], description: marked } };
  });
}
