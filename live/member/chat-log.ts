/** Shows the open conversation, and keeps it in step with the browser's storage and with other tabs. */
import { splitReasoning } from './chat-prompt.ts';
import { Conversations, type Conversation, type Turn } from './conversations.ts';
import { copyButton, element, fold, note, problem, stack } from './elements.ts';
import { formatMarkdown } from './markdown.ts';
import { describeError } from './wording.ts';

/** The item of `sessionStorage` that names this tab's conversation. */
const OPEN = 'member/conversation';
const ENDINGS: Readonly<Partial<Record<Turn['state'], string>>> = {
  open: 'This answer is unfinished. It was interrupted, or is being written in another tab.',
  stopped: 'You stopped this answer. The part that was written may be billed.',
  cut: 'The answer was cut short, because the model ran out of room or time.',
};

export class ChatLog {
  readonly view = Object.assign(stack(), { role: 'log' });
  readonly warning = stack();
  readonly store: Conversations;
  conversation = createConversation();
  /** The turn that this tab is receiving. */
  active: Turn | null = null;
  onOpen = (): void => undefined;
  private readonly replies = new Map<string, HTMLElement>();
  private readonly unsaved = new Set<Turn>();
  private lastRead = Promise.resolve();

  constructor(account: string) {
    this.store = new Conversations(account, (id) => void this.refresh(id));
  }

  /** Reopens this tab's conversation. A new tab shows the latest one. */
  async restore(): Promise<void> {
    try {
      const id = sessionStorage.getItem(OPEN);
      await this.queueRead(async () =>
        this.open(id === null ? (await this.store.list())[0] : await this.store.find(id)),
      );
    } catch (error) {
      this.warning.replaceChildren(problem(`Saved chats cannot be read. ${describeError(error)}`));
    }
  }

  open(conversation = createConversation()): void {
    this.conversation = conversation;
    sessionStorage.setItem(OPEN, conversation.id);
    this.replies.clear();
    this.view.replaceChildren();
    this.warning.replaceChildren();
    for (const turn of conversation.turns) this.show(conversation, turn);
    this.onOpen();
  }

  /** Shows the changes of other tabs, unless that would discard text that only this tab has. */
  refresh(id = this.conversation.id): Promise<void> {
    return this.queueRead(async () => {
      const shown = this.conversation;
      if (shown.id !== id) return;
      const stored = await this.store.find(id).catch(() => shown);
      const isAhead = shown.turns.some((turn) => turn === this.active || this.unsaved.has(turn));
      const isSame = JSON.stringify(stored?.turns ?? []) === JSON.stringify(shown.turns);
      if (shown === this.conversation && !isAhead && !isSame) this.open(stored);
    });
  }

  /** Reads run one at a time, because each may replace the conversation that the next one compares with. */
  private queueRead(read: () => Promise<void>): Promise<void> {
    this.lastRead = this.lastRead.then(read, read);
    return this.lastRead;
  }

  /** Adds or redraws a turn, if its conversation is still open. */
  show({ id }: Conversation, turn: Turn): void {
    if (id !== this.conversation.id) return;
    const reply = formatReply(turn, turn === this.active);
    const old = this.replies.get(turn.id);
    if (old !== undefined) old.replaceWith(reply);
    else this.view.append(element('p', { className: 'question', dir: 'auto' }, turn.question), reply);
    this.replies.set(turn.id, reply);
  }

  /** Stores a turn, and any that could not be stored before. After a failure, the conversation continues in memory. */
  async save(conversation: Conversation, turn: Turn): Promise<void> {
    const changed = conversation.turns.filter((one) => one === turn || this.unsaved.has(one));
    try {
      await this.store.save(conversation, changed);
      for (const one of changed) this.unsaved.delete(one);
      this.warning.replaceChildren();
    } catch (error) {
      this.unsaved.add(turn);
      const remedy = 'Delete old chats or free some space on this device, then send another message.';
      this.warning.replaceChildren(problem(`This chat is not saved. ${describeError(error)} ${remedy}`));
    }
  }
}

function createConversation(): Conversation {
  return { id: crypto.randomUUID(), turns: [], savedMs: 0 };
}

function formatReply(turn: Turn, isActive: boolean): HTMLElement {
  const { reasoning, answer } = splitReasoning(turn.answer);
  const ending = isActive ? undefined : ENDINGS[turn.state];
  return element(
    'div',
    { className: 'card', ariaBusy: String(isActive), hidden: isActive && answer === '' },
    turn.isTrimmed === true &&
      note('This chat is too long for the model, so it did not see the oldest part.'),
    reasoning !== '' && !isActive && fold('Reasoning', () => formatMarkdown(reasoning)),
    answer !== '' && formatMarkdown(answer),
    answer !== '' && copyButton('Copy answer', answer),
    turn.error !== undefined && problem(turn.error),
    ending !== undefined && note(ending),
    turn.place !== undefined && element('div', {}, note(turn.place), note(turn.cost ?? '')),
  );
}
