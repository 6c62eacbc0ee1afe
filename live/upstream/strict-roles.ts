/** Rewrites conversations for chat templates that allow fewer orders of roles than OpenAI does. No text is dropped. */
import type { ChatMessage, ContentPart } from '../inference/task.ts';

type Messages = readonly ChatMessage[];

/** Joins the system messages at the start. Many templates reject a second one, or silently skip it. */
export function joinInstructions(messages: Messages): Messages {
  const end = messages.findIndex(({ role }) => role !== 'system');
  return end < 0 ? joinRuns(messages) : [...joinRuns(messages.slice(0, end)), ...messages.slice(end)];
}

/**
 * Returns the next form to try after a template has rejected these messages, or null if there is none. The first form has
 * one system message and no repeated role, as Qwen3.5 and Mistral require. The second has no system message, for Gemma 2.
 */
export function simplifyRoles(messages: Messages): Messages | null {
  const isSystem = ({ role }: ChatMessage): boolean => role === 'system';
  // A system message that takes the user's turn stays in place, or the model would continue its previous answer.
  const turns = joinRuns(messages).map((message, i, all) =>
    all[i - 1]?.role === 'assistant' && all[i + 1]?.role !== 'user' ? asUser(message) : message,
  );
  const forms = [[...turns.filter(isSystem), ...turns.filter((one) => !isSystem(one))], messages.map(asUser)];
  const rolesOf = (form: Messages): string => form.map(({ role }) => role).join();
  return forms.map(joinRuns).find((form) => rolesOf(form) !== rolesOf(messages)) ?? null;
}

function asUser(message: ChatMessage): ChatMessage {
  return message.role === 'system' ? { ...message, role: 'user' } : message;
}

/** Joins consecutive messages of one role. Tool results stay separate, because each belongs to one call. */
export function joinRuns(messages: Messages): Messages {
  const runs: ChatMessage[][] = [];
  for (const [i, message] of messages.entries()) {
    if (message.role !== 'tool' && message.role === messages[i - 1]?.role) runs.at(-1)!.push(message);
    else runs.push([message]);
  }
  return runs.map((run) => (run.length === 1 ? run[0] : joinMessages(run, '\n\n')));
}

/** Joins messages of one role. Their authors' names become part of the text. */
export function joinMessages(run: Messages, separator: string): ChatMessage {
  const parts = run.flatMap(({ name, content, parts: own = [] }): readonly ContentPart[] => {
    const text = name === undefined ? content : `${name}: ${content}`;
    return text === '' ? own : [{ type: 'text', text }, ...own];
  });
  const reasoning = run.flatMap((message) => message.reasoning || []).join(separator);
  const toolCalls = run.flatMap((message) => message.toolCalls ?? []);
  return {
    role: run[0].role,
    ...(parts.every((part) => part.type === 'text')
      ? { content: parts.map(({ text }) => text).join(separator) }
      : { content: '', parts }),
    ...(reasoning !== '' && { reasoning }),
    ...(toolCalls.length > 0 && { toolCalls }),
  };
}
