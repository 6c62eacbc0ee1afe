/** Compares the members' bills with the answers that they received. It shares no arithmetic with the product. */
import { MONTH_MS, run, TARIFF, type Side } from './clusters.ts';
import { describeChat, type Chat, type Member } from './members.ts';

/** A line of `bill --json`. */
interface Line {
  readonly time: string;
  readonly tokens: number;
}

interface Bill {
  readonly month: string;
  readonly isVerified: boolean;
  readonly billedMicros: number | null;
  readonly lines: readonly Line[];
}

function monthOf(wallMs: number): number {
  return Math.floor(wallMs / MONTH_MS);
}

/** Reads a member's bills, from the month of the first chat to the current one. */
export async function readBills(town: Side, { folder }: Member, chats: readonly Chat[]): Promise<Bill[]> {
  await run(town, 'receipts', '--fetch', '--owner', folder);
  const first = monthOf(Math.min(...chats.map(({ startedMs }) => startedMs)));
  const bills: Bill[] = [];
  for (let month = first; month <= monthOf(Date.now()); month++)
    bills.push(JSON.parse(await run(town, 'bill', `${month}`, '--json', '--owner', folder)));
  return bills;
}

/** `chats` and `bills` are those of one member. The gateway never fails, so no difference is allowed. */
export function findBillErrors(chats: readonly Chat[], bills: readonly Bill[]): string[] {
  const errors: string[] = [];
  const unbilled = new Map(chats.filter(({ error }) => error === null).map((chat) => [chat.tokens, chat]));
  for (const { month, isVerified, billedMicros, lines } of bills) {
    for (const { time, tokens } of lines) {
      const chat = unbilled.get(tokens);
      unbilled.delete(tokens);
      if (chat === undefined)
        errors.push(`${tokens} tokens at ${time} are billed twice, or were not delivered`);
      else if (!isDuring(chat, time) || monthOf(Date.parse(time)) !== Number(month))
        errors.push(`${describeChat(chat)} is dated ${time} in the bill for month ${month}`);
    }
    const expected = priceMonth(lines.map(({ tokens }) => tokens));
    if (billedMicros !== expected) errors.push(`month ${month} costs ${billedMicros} instead of ${expected}`);
    if (!isVerified) errors.push(`the bill for month ${month} is not verified`);
  }
  return [...errors, ...[...unbilled.values()].map((chat) => `${describeChat(chat)} is not billed`)];
}

function isDuring({ startedMs, endedMs }: Chat, time: string): boolean {
  return startedMs <= Date.parse(time) && Date.parse(time) <= endedMs;
}

/** Takes the token counts of a month's answers, oldest first. */
function priceMonth(answers: readonly number[]): number {
  const tokens = answers.slice(TARIFF.freeAnswers).reduce((sum, count) => sum + count, 0);
  const metered = Math.max(0, tokens - TARIFF.prepaidTokens);
  const first = Math.min(metered, TARIFF.firstBlockTokens);
  const thousandths = first * TARIFF.firstPrice + (metered - first) * TARIFF.secondPrice;
  return TARIFF.fixedMicros + Math.ceil(thousandths / 1_000);
}
