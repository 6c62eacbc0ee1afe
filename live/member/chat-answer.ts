/** Requests the answer of one turn, stores its receipt and finds its cost. */
import type { BillLine } from '../../core/economy/billing/bill.ts';
import { monthOf } from '../../core/economy/billing/calendar.ts';
import type { UsageRecord } from '../../core/economy/ledger/documents.ts';
import { tokensOf } from '../../core/economy/ledger/records.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { formatMonth } from '../base/months.ts';
import { formatAmount } from '../client/amount-text.ts';
import { currencyOf, readBillingInfo, type BillingInfo } from '../client/ledger-client.ts';
import { readReceipt } from '../client/receipts.ts';
import { askTrimming, splitReasoning, type Prompt } from './chat-prompt.ts';
import { isRefused, type Turn } from './conversations.ts';
import { dropOldReceipts, type Session } from './session.ts';
import { describeError, describeRegion } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

/** Answers have no token limit, so they are sampled: greedy decoding makes small and reasoning models repeat themselves. */
const TERMS = { maxTokens: 0, temperature: 0.6, minTrust: 'community', stream: true };
/** These limit retries and silence, not the wait for a slow model, during which the gateway sends keep-alives. */
const PATIENCE = { patienceMs: 60_000, waitMs: 60_000 };
/** The pauses before looking for an answer on the bill, which another gateway may keep. */
const COST_PAUSES_MS = [0, 1_000, 3_000, 8_000];
const COST_UNKNOWN = 'The cost is not known yet. It will be on your bill.';

/** Streams the answer into `turn`, and records how it ended. Resolves to the receipt, if there is one. */
export async function answerTurn(
  { client }: Session,
  earlier: readonly Turn[],
  turn: Turn,
  signal: AbortSignal,
  onPiece: () => void,
): Promise<unknown> {
  const { model, question } = turn;
  try {
    const deadlineMs = Number((await client.read('/v1/node'))['maxDeadlineMs']);
    const ask = ({ text, history, isTrimmed }: Prompt): Promise<Record<string, unknown>> =>
      client.ask({ ...TERMS, deadlineMs, model, text, history }, { ...PATIENCE, signal }, (piece) => {
        turn.answer += piece;
        turn.isTrimmed = isTrimmed;
        onPiece();
      });
    const limitBytes = earlier.findLast((one) => one.model === model && one.limitBytes)?.limitBytes;
    const sent = earlier.filter((one) => !isRefused(one));
    const { outcome, prompt } = await askTrimming(sent, question, ask, limitBytes);
    const { text, finishReason } = fieldsOf(outcome['answer'], 'answer');
    turn.answer = String(text);
    turn.state = finishReason === 'stop' ? 'complete' : 'cut';
    const isEmpty = splitReasoning(turn.answer).answer.trim() === '';
    if (isEmpty) turn.error = 'The model ended without writing an answer.';
    // Reasoning is not sent back, so a conversation that leaves no room for it would never be refused as too long.
    const isCrowded = isEmpty && finishReason === 'length' && prompt.history.length > 0;
    turn.limitBytes = isCrowded ? prompt.bytes / 2 : prompt.limitBytes;
    turn.place = `Computed in ${describeRegion(String(outcome['region']))} by ${String(outcome['servedBy'])}.`;
    if (outcome['receipt'] === undefined) turn.cost = 'Cost: free.';
    return outcome['receipt'];
  } catch (error) {
    turn.state = signal.aborted ? 'stopped' : 'failed';
    if (!signal.aborted) turn.error = describeError(error);
    return undefined;
  }
}

/** Stores an answer's receipt for checking the bill, and adds its cost to the turn. */
export async function keepReceipt(
  session: Session,
  info: BillingInfo,
  turn: Turn,
  receipt: unknown,
): Promise<void> {
  let use: UsageRecord | undefined;
  try {
    use = readReceipt(receipt, session.ids, 'The receipt');
    const month = monthOf(info.billing, use.wallUs);
    dropOldReceipts(month);
    session.receiptsOf(info.genesis, month).keep([use]);
  } catch (error) {
    turn.error = `The receipt was not saved. ${describeError(error)}`;
  }
  if (use !== undefined) turn.cost = await describeCost(session, info, use).catch(() => COST_UNKNOWN);
}

/** The cost depends on the month's other usage, so the gateway is asked for this line of the bill. */
async function describeCost(session: Session, { billing }: BillingInfo, use: UsageRecord): Promise<string> {
  const month = formatMonth(billing, monthOf(billing, use.wallUs));
  const tokens = counted(tokensOf(use), 'token');
  for (const pauseMs of COST_PAUSES_MS) {
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    const json = await session.client.readAccount(`/v1/bill?month=${month}&at=${use.wallUs}`);
    const [bill] = json['bills'] as { lines: (Omit<BillLine, 'use'> & { id: string })[] }[];
    const line = bill?.lines.find(({ id }) => id === use.id);
    if (line === undefined) continue;
    if (line.meteredTokens === 0)
      return `Cost: ${line.prepaidTokens > 0 ? 'included in your monthly fee' : 'free'} (${tokens}).`;
    return `Cost: ${formatAmount(line.micros, currencyOf(readBillingInfo(json, session.ids, 'bill')))} (${tokens}).`;
  }
  return COST_UNKNOWN;
}
