/** The Chat tab: the list of saved conversations, the choice of a model, and the form that sends a message. */
import { readBillingInfo } from '../client/ledger-client.ts';
import { answerTurn, keepReceipt } from './chat-answer.ts';
import { ChatLog } from './chat-log.ts';
import { splitReasoning } from './chat-prompt.ts';
import { isRefused, type Conversation, type Turn } from './conversations.ts';
import {
  action,
  button,
  element,
  field,
  fold,
  loaded,
  note,
  problem,
  screen,
  select,
  stack,
} from './elements.ts';
import { FOLDER, type Session } from './session.ts';
import { formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

const LAST_MODEL = `${FOLDER}/model`;
const DOUBLE_TAP_MS = 500;
/** How often a streaming answer is redrawn and stored. */
const DRAW_MS = 100;
const SAVE_MS = 1_000;
/** The limit of `POST /v1/ask`. */
const MAX_TEXT_CHARACTERS = 100_000;
const TITLE_CHARACTERS = 60;

export function showChat(session: Session): HTMLElement {
  const log = new ChatLog(session.identity.id);
  const restored = log.restore();
  const close = (): void => saved.removeAttribute('open');
  const saved = fold('Saved chats', async (reload) => {
    const all = await log.store.list();
    return stack(
      all.length === 0 && note('None yet.'),
      ...all.map((one) => showSaved(log, one, close, reload)),
    );
  });
  // Saved conversations stay readable if the form cannot load.
  const form = loaded(() => restored.then(() => createForm(session, log)));
  // A new message would leave the open list out of date.
  form.addEventListener('submit', close);
  const hint = note('Answers can be wrong. Chats stay in this browser until you delete them or sign out.');
  return screen('Chat', log.view, log.warning, form, saved, hint);
}

function showSaved(
  log: ChatLog,
  { id, turns, savedMs }: Conversation,
  onOpened: () => void,
  onDeleted: () => void,
): HTMLElement {
  const characters = Array.from(turns[0].question);
  const title =
    characters.slice(0, TITLE_CHARACTERS).join('') + (characters.length > TITLE_CHARACTERS ? '…' : '');
  const open = async (): Promise<void> => {
    if (id !== log.conversation.id) log.open(await log.store.find(id));
    onOpened();
    log.view.lastElementChild?.scrollIntoView();
  };
  const erase = async (): Promise<void> => {
    if (!confirm(`Delete the chat “${title}”?`)) return;
    await log.store.delete(id);
    if (id === log.conversation.id) log.open();
    onDeleted();
  };
  const details = note(`${formatDate(savedMs * 1_000)}, ${counted(turns.length, 'message')}`);
  return element(
    'div',
    { className: 'saved' },
    action(title, open),
    action('Delete', erase, 'danger'),
    details,
  );
}

async function createForm(session: Session, log: ChatLog): Promise<HTMLElement> {
  const account = await session.client.readAccount('/v1/account');
  if (account['subscription'] === null)
    throw new Error(
      'Your account has ended. You can still see your bills, and download or delete your files.',
    );
  const info = readBillingInfo(account, session.ids, 'account');
  const model = await selectModel(session);
  const message = element('textarea', { required: true, rows: 3, dir: 'auto' });
  let stopper = new AbortController();
  const usual = localStorage.getItem(LAST_MODEL) ?? log.conversation.turns.at(-1)?.model;
  const isGone = usual !== undefined && !Array.from(model.options).some(({ value }) => value === usual);
  const status = stack(isGone && note(`${usual} is not available now, so ${model.value} is selected.`));
  const submit = element('button', { className: 'primary' }, 'Send');
  const stop = button('Stop', () => stopper.abort());
  const resume = button('Continue', () => void send('Continue'));
  const again = button('New chat', () => log.open());
  const buttons = element('div', { className: 'buttons' }, submit, stop, again);

  function showButtons(): void {
    const isBusy = log.active !== null;
    const last = log.conversation.turns.at(-1);
    submit.hidden = isBusy;
    stop.hidden = !isBusy;
    again.hidden = last === undefined;
    resume.hidden = isBusy || last === undefined || last.state === 'complete' || isRefused(last);
  }

  /** Applies a change, and keeps the end of the answer in view unless the member has scrolled away. */
  function follow(change: () => void): void {
    const isFollowing = buttons.getBoundingClientRect().top < innerHeight;
    change();
    if (isFollowing) buttons.scrollIntoView({ block: 'nearest' });
  }

  async function send(question: string): Promise<void> {
    const { conversation } = log;
    const earlier = [...conversation.turns];
    const turn: Turn = { id: crypto.randomUUID(), model: model.value, question, answer: '', state: 'open' };
    const update = (): Promise<void> => {
      follow(() => {
        log.show(conversation, turn);
        showButtons();
      });
      return log.save(conversation, turn);
    };
    conversation.turns.push(turn);
    [log.active, stopper] = [turn, new AbortController()];
    void update();
    buttons.scrollIntoView({ block: 'nearest' });
    const beganMs = performance.now();
    let activity = 'Waiting for the model';
    let drawn = '';
    const draw = (): void => {
      const seconds = Math.floor((performance.now() - beganMs) / 1_000);
      status.replaceChildren(
        ...(splitReasoning(turn.answer).answer ? [] : [note(`${activity}… ${seconds} s`)]),
      );
      if (drawn !== turn.answer) follow(() => log.show(conversation, turn));
      drawn = turn.answer;
    };
    follow(draw);
    const timers = [
      setInterval(draw, DRAW_MS),
      setInterval(() => void log.save(conversation, turn), SAVE_MS),
    ];
    const receipt = await answerTurn(
      session,
      earlier,
      turn,
      stopper.signal,
      () => (activity = 'The model is thinking'),
    );
    for (const timer of timers) clearInterval(timer);
    status.replaceChildren();
    log.active = null;
    if (isRefused(turn)) message.value ||= question;
    await Promise.all([
      update(),
      receipt !== undefined && keepReceipt(session, info, turn, receipt).then(update),
    ]);
    await log.refresh();
  }

  const onsubmit = (event: Event): void => {
    event.preventDefault();
    const text = message.value.trim();
    if (log.active !== null) return;
    if (text === '' || text.length > MAX_TEXT_CHARACTERS)
      return status.replaceChildren(
        problem(`Type a message of 1 to ${counted(MAX_TEXT_CHARACTERS, 'character')}.`),
      );
    message.value = '';
    // Other buttons take the place of Send, and the second tap of a double tap must not press them.
    buttons.inert = true;
    setTimeout(() => (buttons.inert = false), DOUBLE_TAP_MS);
    void send(text);
  };
  const form = element('form', { onsubmit }, field('Your message', message), buttons);
  message.onkeydown = (event) => {
    // On a touch screen, Enter is the only way to start a new line.
    if (
      event.key !== 'Enter' ||
      event.shiftKey ||
      event.isComposing ||
      matchMedia('(pointer: coarse)').matches
    )
      return;
    event.preventDefault();
    form.requestSubmit();
  };
  log.onOpen = () => {
    stopper.abort();
    showButtons();
  };
  showButtons();
  requestAnimationFrame(() => buttons.scrollIntoView({ block: 'nearest' }));
  return stack(status, resume, form, field('Model', model));
}

/** The gateway omits the models that members may not use, but not those whose node is down. */
async function selectModel({ client }: Session): Promise<HTMLSelectElement> {
  const models = (await client.read('/openai/v1/models'))['data'] as { id: string }[];
  if (models.length === 0)
    throw new Error(
      'No model is available to members at the moment. Try again later, or tell your operator.',
    );
  const choice = select(models.map(({ id }) => [id, id]));
  const last = models.find(({ id }) => id === localStorage.getItem(LAST_MODEL));
  // The list does not say which models can chat, so the name is the only hint.
  choice.value = (last ?? models.find(({ id }) => !/embed/i.test(id)) ?? models[0]!).id;
  choice.onchange = () => localStorage.setItem(LAST_MODEL, choice.value);
  return choice;
}
