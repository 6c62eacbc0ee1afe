/** Compares both clusters' statements with the answers that the members received (R2-9). */
import { isDeepStrictEqual } from 'node:util';
import { eventually } from '../hosts.ts';
import { operate, PRICES, type Side } from './clusters.ts';
import type { PastFault } from './faults.ts';
import { describeChat, type Chat } from './members.ts';

/** A lost disk may take the entries of this last period with it. */
const LOSS_MS = 1_000;
/** The longest time between the start of a fault and the delivery of its signal. */
const SIGNAL_MS = 100;
/** A bridge names a new price once the partner's bridge has announced it in a heartbeat. This is three heartbeats. */
const ANNOUNCEMENT_MS = 3_000;

interface Served {
  readonly givenMicros: number;
  readonly takenMicros: number;
}

interface Statement extends Served {
  readonly number: number;
  readonly wallUs: number;
}

interface Entry {
  readonly id: string;
  readonly micros: number;
  readonly state: 'settled' | 'signed' | 'disputed';
  readonly statement: number | null;
}

/** An element of `debts` in `ledger settle CLUSTER --entries --json`. */
interface Debt {
  readonly statements: readonly Statement[];
  readonly disputed: Served;
  readonly running: Served;
  readonly outstandingMicros: number;
  readonly entries: readonly Entry[];
}

/** Everything that `ledger settle` has shown at one cluster. Disputed entries lapse, so it must be read often. */
export class Account {
  /** The latest state of each entry, by id. */
  readonly entries = new Map<string, Entry>();
  /** Contradictions between the readings. */
  readonly errors: string[] = [];
  latest!: Debt;
  readonly side: Side;
  private readonly partner: Side;
  private readonly statements = new Map<number, Statement>();

  constructor(side: Side, partner: Side) {
    this.side = side;
    this.partner = partner;
  }

  async read(): Promise<void> {
    this.latest = await eventually(`complete figures at ${this.side.name}`, async () => {
      const printed = await operate(this.side, 'ledger', 'settle', this.partner.name, '--entries', '--json');
      const { debts, incomplete } = JSON.parse(printed);
      if (incomplete !== null) throw new Error(incomplete);
      return debts[0];
    });
    for (const statement of this.latest.statements) {
      const earlier = this.statements.get(statement.number) ?? statement;
      if (!isDeepStrictEqual(earlier, statement)) this.noteChange(earlier, statement);
      this.statements.set(statement.number, statement);
    }
    for (const entry of this.latest.entries) {
      const earlier = this.entries.get(entry.id) ?? entry;
      const isReopened = earlier.state === 'settled' && earlier.statement !== entry.statement;
      if (isReopened || earlier.micros !== entry.micros) this.noteChange(earlier, entry);
      this.entries.set(entry.id, entry);
    }
  }

  /** Returns true if a statement covers this time, and no signed entry waits for the next one. */
  isClosed(wallMs: number): boolean {
    const { statements, entries } = this.latest;
    return (
      (statements.at(-1)?.wallUs ?? 0) > wallMs * 1_000 && entries.every(({ state }) => state !== 'signed')
    );
  }

  entriesThatAre(state: Entry['state']): Entry[] {
    return [...this.entries.values()].filter((entry) => entry.state === state);
  }

  private noteChange(earlier: object, later: object): void {
    this.errors.push(`at ${this.side.name}, ${JSON.stringify(earlier)} became ${JSON.stringify(later)}`);
  }
}

function sumOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { micros }) => sum + micros, 0);
}

/** Checks that both clusters show the same statements, and that each sum is that of the listed entries. */
export function findAccountErrors(debtor: Account, creditor: Account): string[] {
  const errors = [...debtor.errors, ...creditor.errors];
  const compare = (what: string, actual: unknown, expected: unknown): void => {
    if (!isDeepStrictEqual(actual, expected))
      errors.push(`${what}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`);
  };
  const settled = creditor.entriesThatAre('settled');
  for (const { id, micros, statement } of [...settled, ...debtor.entriesThatAre('settled')])
    for (const { side, entries } of [debtor, creditor]) {
      const entry = entries.get(id);
      compare(`entry ${id} at ${side.name}`, [entry?.micros, entry?.statement], [micros, statement]);
    }
  const sums = creditor.latest.statements.map(({ number }) =>
    sumOf(settled.filter(({ statement }) => statement === number)),
  );
  const sumsAt = ({ latest }: Account): number[][] =>
    latest.statements.map(({ givenMicros, takenMicros }) => [givenMicros, takenMicros]);
  compare(
    'the creditor’s statements',
    sumsAt(creditor),
    sums.map((micros) => [micros, 0]),
  );
  compare(
    'the debtor’s statements',
    sumsAt(debtor),
    sums.map((micros) => [0, micros]),
  );
  compare('the creditor’s claim', creditor.latest.outstandingMicros, sumOf(settled));
  compare('the debtor’s debt', debtor.latest.outstandingMicros, -sumOf(settled));
  const disputed = creditor.latest.entries.filter(({ state }) => state === 'disputed');
  compare('the disputed amount', creditor.latest.disputed, { givenMicros: sumOf(disputed), takenMicros: 0 });
  return errors;
}

/**
 * Checks that every delivered answer is settled once at its price, and that nothing else is. There are two exceptions.
 * An answer from the last second of a lost disk may be disputed instead. An answer that was open when the consuming bridge
 * was killed may be settled although the member did not receive it.
 */
export function findSettlementErrors(
  chats: readonly Chat[],
  faults: readonly PastFault[],
  creditor: Account,
): string[] {
  const errors: string[] = [];
  const unmatched = new Set(creditor.entriesThatAre('settled'));
  const disputed = creditor.entriesThatAre('disputed');
  for (const chat of chats) {
    const amounts = pricesOf(chat, faults).map((price) => Math.floor((chat.tokens * price) / 1_000));
    const isOfChat = ({ micros }: Entry): boolean => amounts.includes(micros);
    const settled = [...unmatched].filter(isOfChat);
    for (const entry of settled) unmatched.delete(entry);
    const isDelivered = chat.error === null;
    const isReportedLoss = faults.some((fault) => mayLose(fault, chat)) && disputed.some(isOfChat);
    const least = isDelivered && !isReportedLoss ? 1 : 0;
    const most = isDelivered || faults.some((fault) => mayCutOff(fault, chat)) ? 1 : 0;
    if (settled.length < least || settled.length > most)
      errors.push(`${describeChat(chat)} is settled ${settled.length} times`);
    if (disputed.some(isOfChat) && (settled.length > 0 || (isDelivered && !isReportedLoss)))
      errors.push(`${describeChat(chat)} is disputed`);
  }
  return [...errors, ...[...unmatched].map((entry) => `${JSON.stringify(entry)} fits no chat at its price`)];
}

/** Returns the price in force, and the other prices that a bridge may have named because it lacked the newest terms. */
function pricesOf({ startedMs, endedMs }: Chat, faults: readonly PastFault[]): number[] {
  const begun = faults.filter(({ fromMs }) => fromMs <= endedMs);
  const isOver = ({ untilMs }: PastFault): boolean => untilMs + ANNOUNCEMENT_MS < startedMs;
  const inForce = begun.findLast((fault) => fault.price !== undefined && isOver(fault))?.price ?? PRICES[0];
  const others = begun.flatMap((fault) => (isOver(fault) ? [] : (fault.price ?? fault.restoredPrice ?? [])));
  return [inForce, ...others];
}

function mayLose({ losesDisk, fromMs }: PastFault, { startedMs, endedMs }: Chat): boolean {
  return losesDisk === true && startedMs <= fromMs + SIGNAL_MS && endedMs >= fromMs - LOSS_MS;
}

function mayCutOff({ kills, fromMs }: PastFault, { startedMs, endedMs }: Chat): boolean {
  return kills === 'consuming bridge' && startedMs <= fromMs + SIGNAL_MS && endedMs >= fromMs;
}
