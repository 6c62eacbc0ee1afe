/**
 * The entries of an account that no statement includes (R2-9).
 *
 * An entry in a batch of the consuming cluster is signed, and is a debt. An entry in a batch of the serving cluster is only
 * a claim. The part of a claim that the debtor has not signed is never settled, and lapses.
 */
import { compareTexts } from '../../kernel/texts.ts';
import type { Entry, Statement, StatementItem } from '../ledger/settlement-documents.ts';
import type { AccountState, Batch, Period } from './state.ts';

/** A claim lapses with the third statement that omits it. */
export const CLAIM_STATEMENTS = 3;
/** Bridges keep the items of this many statements. An older entry may have been settled, so it is no longer owed. */
export const KEPT_STATEMENTS = 12;

/** One crossing, according to all of its entries. */
export interface UnsettledCrossing {
  readonly id: string;
  readonly isLeft: boolean;
  /** The earliest time that any bridge recorded. */
  readonly wallUs: number;
  /** The debtor's entry, or null if there is none or it is settled. */
  readonly signed: Entry | null;
  /** The amount that the serving cluster claims beyond the debtor's entry. */
  readonly unsignedMicros: number;
}

export function keyOfItem({ id, isLeft }: Pick<StatementItem, 'id' | 'isLeft'>): string {
  return isLeft ? `+${id}` : `-${id}`;
}

/** Discards the values that are derived from the statements. */
export function noteStatementsChanged(held: AccountState): void {
  held.settledMicros = null;
  held.period = null;
}

function amountsOf(statements: Iterable<readonly (readonly StatementItem[])[]>): Map<string, number> {
  const amounts = new Map<string, number>();
  for (const pages of statements)
    for (const items of pages) for (const item of items) amounts.set(keyOfItem(item), item.micros);
  return amounts;
}

/** Returns a test for the entries that can still lead to a debt or a dispute, given the amounts already settled. */
function createOpenTest(
  { statements, settled }: AccountState,
  settledMicros: ReadonlyMap<string, number>,
): (entry: Entry, isByLeft: boolean) => boolean {
  const isForgotten = ({ number, count }: Statement): boolean => count > 0 && !settled.get(number)?.length;
  const forgottenUs = statements.findLast(isForgotten)?.wallUs ?? -1;
  const signedSinceUs = Math.max(statements.at(-KEPT_STATEMENTS)?.wallUs ?? 0, forgottenUs + 1);
  const claimedSinceUs = Math.max(statements.at(-CLAIM_STATEMENTS)?.wallUs ?? 0, signedSinceUs);
  return (entry, isByLeft) => {
    const micros = settledMicros.get(keyOfItem(entry));
    if (entry.isLeft === isByLeft) return entry.wallUs >= claimedSinceUs && entry.micros > (micros ?? 0);
    return entry.wallUs >= signedSinceUs && micros === undefined;
  };
}

/** Returns a test for the batches that are no longer needed. The last statement may be replaced, so it does not count. */
export function createFinishedTest(
  held: AccountState,
): (batch: Pick<Batch, 'entries' | 'isByLeft'>) => boolean {
  const earlier = [...held.settled].filter(([number]) => number < held.statements.length);
  const isOpen = createOpenTest(held, amountsOf(earlier.map(([, pages]) => pages)));
  return ({ entries, isByLeft }) => !entries.some((entry) => isOpen(entry, isByLeft));
}

export function listUnsettled(held: AccountState): UnsettledCrossing[] {
  const settledMicros = (held.settledMicros ??= amountsOf(held.settled.values()));
  const isOpen = createOpenTest(held, settledMicros);
  const signed = new Map<string, Entry>();
  const claims = new Map<string, Entry>();
  for (const { entries, isByLeft } of held.batches.values())
    for (const entry of entries)
      if (isOpen(entry, isByLeft)) mergeEntry(entry.isLeft === isByLeft ? claims : signed, entry);

  return [...new Map([...claims, ...signed])].map(([key, { id, isLeft, wallUs }]) => {
    const debt = signed.get(key) ?? null;
    const claim = claims.get(key);
    const unsignedMicros = Math.max(0, (claim?.micros ?? 0) - (debt?.micros ?? settledMicros.get(key) ?? 0));
    return { id, isLeft, wallUs: Math.min(wallUs, claim?.wallUs ?? wallUs), signed: debt, unsignedMicros };
  });
}

/** A retried request may cross twice. It counts once, at the higher amount, so that the delivered answer is covered. */
function mergeEntry(entries: Map<string, Entry>, entry: Entry): void {
  const key = keyOfItem(entry);
  const known = entries.get(key);
  if (known === undefined || (entry.micros - known.micros || known.wallUs - entry.wallUs) > 0)
    entries.set(key, entry);
}

/** The result is cached until a statement or an entry of that period arrives. */
export function periodUntil(held: AccountState, untilWallUs: number): Period {
  if (held.period?.untilWallUs === untilWallUs) return held.period;
  const crossings = listUnsettled(held).filter(({ wallUs }) => wallUs <= untilWallUs);
  const signed = crossings
    .flatMap((one) => (one.signed !== null && one.signed.wallUs <= untilWallUs ? [one.signed] : []))
    .sort((left, right) => compareTexts(left.id, right.id) || Number(left.isLeft) - Number(right.isLeft));
  const signedByKey = new Map(signed.map((entry) => [keyOfItem(entry), entry]));
  const isOpen = signed.length > 0 || crossings.some(({ unsignedMicros }) => unsignedMicros > 0);
  held.period = { untilWallUs, signed, signedByKey, isOpen };
  return held.period;
}
