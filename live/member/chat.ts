/** The Chat tab. The conversation is kept only in memory. */
import type { BillLine } from '../../core/economy/billing/bill.ts';
import { monthOf } from '../../core/economy/billing/calendar.ts';
import { tokensOf } from '../../core/economy/ledger/records.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { formatMonth } from '../base/months.ts';
import { formatAmount } from '../client/amount-text.ts';
import { currencyOf, readBillingInfo, type BillingInfo } from '../client/ledger-client.ts';
import { readReceipt } from '../client/receipts.ts';
import { action, element, field, loaded, note, problem, screen, select, stack } from './elements.ts';
import { dropOldReceipts, FOLDER, type Session } from './session.ts';
import { counted, describeRegion } from './wording.ts';

/** Every cluster allows a deadline of one minute. It applies until the answer begins. */
const TERMS = { deadlineMs: 60_000, maxTokens: 1_024, minTrust: 'community', stream: true };
const LAST_MODEL = `${FOLDER}/model`;
/** The pauses before looking for an answer on the bill, which another gateway may keep. */
const COST_PAUSES_MS = [0, 1_000, 3_000, 8_000];

export function showChat(session: Session): HTMLElement {
  return screen(
    'Chat',
    loaded((restart) => openConversation(session, restart)),
  );
}

async function openConversation(session: Session, restart: () => void): Promise<HTMLElement> {
  const account = await session.readAccount('/v1/account');
  if (account['subscription'] === null)
    throw new Error(
      'Your account has ended. You can still see your bills, and download or delete your files.',
    );
  const info = readBillingInfo(account, session.ids, 'account');
  const model = await selectModel(session);
  const history: string[] = [];
  const log = Object.assign(stack(), { role: 'log' });
  const message = element('textarea', { required: true, rows: 3, dir: 'auto' });
  let stopper = new AbortController();
  const stop = Object.assign(
    action('Stop', () => stopper.abort()),
    { hidden: true },
  );
  const again = Object.assign(action('New chat', restart), { hidden: true });

  async function send(): Promise<void> {
    const text = message.value.trim();
    if (text === '') throw new Error('Type a message first.');
    const answer = element('p', { className: 'answer', dir: 'auto' });
    const reply = element('div', { className: 'card', ariaBusy: 'true', hidden: true }, answer);
    log.append(element('p', { className: 'question', dir: 'auto' }, text), reply);
    [message.value, stop.hidden, again.hidden, stopper] = ['', false, true, new AbortController()];
    stop.scrollIntoView({ block: 'nearest' });
    const onText = (piece: string): void => {
      const isFollowing = stop.getBoundingClientRect().top < innerHeight;
      reply.hidden = false;
      answer.append(piece);
      if (isFollowing) stop.scrollIntoView({ block: 'nearest' });
    };
    try {
      const question = { ...TERMS, model: model.value, text, history };
      const outcome = await session.client.ask(question, { signal: stopper.signal }, onText);
      const { text: whole, finishReason } = fieldsOf(outcome['answer'], 'answer');
      if (typeof whole === 'string') {
        answer.textContent = whole;
        history.push(text, whole);
        if (finishReason !== 'stop') reply.append(note('The answer was cut short.'));
      } else reply.append(problem('This model cannot chat: it only indexes text. Choose another model.'));
      const place = `Computed in ${describeRegion(String(outcome['region']))} by ${String(outcome['servedBy'])}.`;
      const cost = loaded(async () => note(await keepReceipt(session, info, outcome['receipt'])));
      reply.append(element('div', {}, note(place), cost));
    } catch (error) {
      const isStopped = stopper.signal.aborted;
      reply.append(
        isStopped
          ? note('You stopped this answer. The part that was written may be billed.')
          : problem(error),
      );
      if (!isStopped && history.length > 0)
        reply.append(note('If the conversation has grown too long, start a new chat.'));
      if (!isStopped) message.value ||= text;
    }
    [reply.hidden, reply.ariaBusy, stop.hidden, again.hidden] = [false, null, true, false];
  }

  const form = action('Send', send, 'primary', field('Your message', message));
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
  const hint = note('Answers can be wrong. The conversation disappears when you close or reload this page.');
  return stack(field('Model', model), log, form, stop, again, hint);
}

async function selectModel({ client }: Session): Promise<HTMLSelectElement> {
  const models = (await client.read('/openai/v1/models'))['data'] as { id: string }[];
  if (models.length === 0) throw new Error('This service offers no model yet. Ask your operator.');
  const choice = select(models.map(({ id }) => [id, id]));
  const last = models.find(({ id }) => id === localStorage.getItem(LAST_MODEL));
  // The list does not say which models can chat, so the name is the only hint.
  choice.value = (last ?? models.find(({ id }) => !/embed/i.test(id)) ?? models[0]!).id;
  choice.onchange = () => localStorage.setItem(LAST_MODEL, choice.value);
  return choice;
}

/** Stores an answer's receipt, and describes its cost. That depends on the month's other usage, so it is read from the bill. */
async function keepReceipt(
  session: Session,
  { billing, genesis }: BillingInfo,
  receipt: unknown,
): Promise<string> {
  if (receipt === undefined) return 'Cost: free.';
  const use = readReceipt(receipt, session.ids, 'The receipt');
  const month = monthOf(billing, use.wallUs);
  dropOldReceipts(month);
  session.receiptsOf(genesis, month).keep([use]);
  const tokens = counted(tokensOf(use), 'token');
  for (const pauseMs of COST_PAUSES_MS) {
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    const json = await session.readAccount(`/v1/bill?month=${formatMonth(billing, month)}`);
    const [bill] = json['bills'] as { lines: (Omit<BillLine, 'use'> & { id: string })[] }[];
    const line = bill?.lines.find(({ id }) => id === use.id);
    if (line === undefined) continue;
    if (line.meteredTokens === 0)
      return `Cost: ${line.prepaidTokens > 0 ? 'included in your monthly fee' : 'free'} (${tokens}).`;
    return `Cost: ${formatAmount(line.micros, currencyOf(readBillingInfo(json, session.ids, 'bill')))} (${tokens}).`;
  }
  throw new Error('The cost of this answer is not on your bill yet.');
}
