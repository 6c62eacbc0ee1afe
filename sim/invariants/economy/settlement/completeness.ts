import type {
  Account,
  Statement,
  StatementItem,
} from '../../../../core/economy/ledger/settlement-documents.ts';
import type { Entry } from '../../../../core/economy/settlement/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadFullDisk } from '../../fault-model/history.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { quietForUs } from '../../fault-model/settled.ts';
import { worldPeerOf } from '../../support/node-conditions.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { RECEIPT } from '../support/accounts.ts';
import { costsOf, isPaidFor } from './agreed-prices.ts';
import { writtenAccounts, type WrittenAccount } from './written-accounts.ts';
import { PERIODS } from '../../support/constants.ts';

/** The messages with which a bridge fetches another bridge's unsettled entries. */
const SETTLEMENT_QUERY = kindOf('DISCOVER', 12);
const SETTLEMENT_PAGE = kindOf('RESPONSE', 31);
/** Settlement uses the first half of a usage record's id. */
const ID_LENGTH = 32;

/** A month is settled within this time after its end, or after a bridge starts. */
const SETTLED_US = 15_000_000;

/** A bridge's entries for one account. */
interface Entered {
  readonly entries: Map<string, Entry & { readonly sinceUs: number }>;
  /** Number of entries already read, by batch. */
  readonly read: Map<string, number>;
}

/** Checks statements against the entries of both signers (R2-9). */
export class SettlementCompletenessCheck extends Guarantee {
  readonly name = 'settlements-whole';
  readonly holds = onceSettled('settlements', 'clocks');
  readonly promise =
    'two clusters settle exactly the entries that both recorded at the same price, once each, soon after the month ends and within three months';
  readonly watches = { sent: [SETTLEMENT_QUERY, SETTLEMENT_PAGE, RECEIPT], ticks: true } as const;
  /** Token counts from users' receipts, by settlement id. */
  private readonly tokens = new Map<string, number>();
  /** Keyed by bridge and account. */
  private readonly entered = new Map<string, Entered>();
  /** When a bridge first requested the other side's entries, keyed by bridge, account and end of period. */
  private readonly askedUs = new Map<string, number>();
  /** The bridges that have replied to those requests, with the same keys. The signer can change before it signs. */
  private readonly sources = new Map<string, Set<Machine>>();
  /** The end of the period that each request for entries covers. */
  private readonly untilWallUs = new Map<string, number>();
  /** For each account, maps the id of each settled item to its statement number. Checked statement numbers are also keys. */
  private readonly settled = new Map<string, Map<string, number>>();

  override onSent(world: World, envelope: Sent<SettlementCompletenessCheck>): void {
    const { kind, body } = envelope;
    if (kind === SETTLEMENT_PAGE) this.checkPage(world, envelope);
    else if (kind === RECEIPT) {
      const { id, contextTokens, generatedTokens } = body;
      this.tokens.set(id.slice(0, ID_LENGTH), contextTokens + generatedTokens);
    } else this.noteQuestion(world, envelope);
  }

  private noteQuestion({ machines, nowUs }: World, envelope: Envelope<typeof SETTLEMENT_QUERY>): void {
    const { from, body } = envelope;
    const { account, number, untilWallUs } = body;
    if (number > 0 || machines[from] === undefined) return;
    const key = `${from} ${nameOf(account)} ${untilWallUs}`;
    if (!this.askedUs.has(key)) this.askedUs.set(key, nowUs);
    this.untilWallUs.set(questionOf(envelope), untilWallUs);
  }

  /** Checks that a page has no entries from after the end of the period, which the other side would not sign. */
  private checkPage(world: World, envelope: Envelope<typeof SETTLEMENT_PAGE>): void {
    const { account, number, items } = envelope.body;
    const machine = world.machines[envelope.from];
    const untilWallUs = this.untilWallUs.get(questionOf(envelope));
    if (number > 0 || machine === undefined || untilWallUs === undefined) return;
    const key = `${envelope.origin} ${nameOf(account)} ${untilWallUs}`;
    this.sources.set(key, (this.sources.get(key) ?? new Set<Machine>()).add(machine));
    if (machine.adversary !== null) return;
    const held = writtenAccounts(machine).find((one) => nameOf(one.account) === nameOf(account));
    const inTime = new Set(
      [...(held?.batches.values() ?? [])].flatMap((batch) =>
        batch.flatMap(({ id, wallUs }) => (wallUs <= untilWallUs ? [id] : [])),
      ),
    );
    if (items.length > 0) this.checked++;
    if (items.some(({ id }) => !inTime.has(id)))
      this.violate(world, `${machine.spec.name} reports entries from after the end of the period`);
  }

  override onTick(world: World): void {
    if (!isPaidFor(world)) return;
    for (const machine of world.own)
      for (const held of writtenAccounts(machine)) this.read(world, machine, held);
    for (const machine of world.own)
      for (const held of writtenAccounts(machine)) this.checkNew(world, machine, held);
  }

  private read({ nowUs }: World, machine: Machine, { account, batches }: WrittenAccount): void {
    const { entries, read } = this.enteredBy(machine, nameOf(account));
    for (const [name, batch] of batches) {
      const known = read.get(name) ?? 0;
      if (known === batch.length) continue;
      read.set(name, batch.length);
      for (const entry of batch.slice(known)) {
        const other = entries.get(entry.id);
        if (other === undefined || entry.micros < other.micros)
          entries.set(entry.id, { sinceUs: nowUs, ...entry });
      }
    }
  }

  /** The key includes the boot, because a restart loses entries that were not on disk. */
  private enteredBy({ index, startCount }: Machine, account: string): Entered {
    const key = `${index} ${startCount} ${account}`;
    let entered = this.entered.get(key);
    if (entered === undefined) this.entered.set(key, (entered = { entries: new Map(), read: new Map() }));
    return entered;
  }

  /** Checks the statements that the left signer has stored since the last tick. */
  private checkNew(world: World, machine: Machine, held: WrittenAccount): void {
    const account = nameOf(held.account);
    let settled = this.settled.get(account);
    if (settled === undefined) this.settled.set(account, (settled = new Map()));
    for (const statement of held.statements.slice(-PERIODS)) {
      if (settled.has(`${statement.number}`)) continue;
      const items = held.settled.get(statement.number) ?? [];
      if (items.length === statement.count) this.check(world, machine, held, statement, items, settled);
    }
  }

  private check(
    world: World,
    machine: Machine,
    held: WrittenAccount,
    statement: Statement,
    items: readonly StatementItem[],
    settled: Map<string, number>,
  ): void {
    const account = nameOf(held.account);
    const { number } = statement;
    const [left, right] = statement.signatures.map(
      ({ bridge }) => world.machines[worldPeerOf(world, machine, bridge)],
    );
    if (left !== machine || right === undefined) return;
    settled.set(`${number}`, number);

    this.checked++;
    const complain = (what: string): void =>
      this.violate(world, `statement ${number} of ${left.spec.cluster} and ${right.spec.cluster} ${what}`);
    const sides = [left, right].map((one) => this.enteredBy(one, account).entries);
    const readKey = `${left.index} ${account} ${statement.wallUs}`;
    const readUs = this.askedUs.get(readKey) ?? -Infinity;
    // A bridge that has restarted may have lost unwritten entries or dropped settled entries.
    const isLasting = left.anchorUs < readUs && right.anchorUs < readUs;
    for (const { id, micros, isLeft } of items) {
      if (settled.has(id)) complain(`settles an item again that is already in statement ${settled.get(id)}`);
      settled.set(id, number);
      const tokens = this.tokens.get(id);
      const [server, served] = isLeft ? [left, right] : [right, left];
      if (
        tokens !== undefined &&
        !costsOf(world, server.spec.cluster, served.spec.cluster, tokens).has(micros)
      )
        complain('has an item at a price that was never agreed');
      const entries = sides.map((side) => side.get(id));
      // If a request crossed between the clusters twice, the cheaper entry may have expired first.
      const mayLapse = (entry: Entry): boolean =>
        entry.micros < micros && entry.wallUs <= (held.statements[number - 1 - PERIODS]?.wallUs ?? 0);
      if (
        entries.some(
          (entry) => entry !== undefined && !isAlike(entry, { micros, isLeft }) && !mayLapse(entry),
        )
      )
        complain('has an item at a different price than one bridge recorded');
      else if (isLasting && entries.includes(undefined))
        complain('has an item that one bridge did not record');
    }
    const lastUs = held.statements[number - 2]?.wallUs ?? 0;
    // A bridge that restarts with a full disk forgets its statement, and that month goes into a later one.
    const wasFull = [left, right].some((one) => one.startCount > 1 && hadFullDisk(world, one));
    // A bridge that was down at the end of several months makes one statement for all of them.
    const endUs = statement.wallUs - WALL_EPOCH_US;
    const wasDown = [left, right].some(({ anchorUs, startCount }) => startCount > 1 && anchorUs > endUs);
    if (
      !wasFull &&
      !wasDown &&
      quietForUs(world, bridgesOf(world, left, right)) >= SETTLED_US &&
      this.isLate(world, statement, lastUs, items, sides)
    )
      complain('has an item from an earlier month that got no statement');
    const sinceWallUs = held.statements[number - 1 - PERIODS]?.wallUs ?? 0;
    const isDue = ({ wallUs, sinceUs }: { wallUs: number; sinceUs: number }): boolean =>
      wallUs <= statement.wallUs && wallUs >= sinceWallUs && sinceUs < readUs;
    // An entry that an earlier signer lacked when it was read is due in the next statement.
    const others = [right, ...(this.sources.get(readKey) ?? [])].map(
      (one) => this.enteredBy(one, account).entries,
    );
    // An earlier statement goes unchecked if its signer crashes before storing it.
    const earlier = new Set(
      [...held.settled].flatMap(([one, its]) => (one < number ? its.map(({ id }) => id) : [])),
    );
    for (const [id, entry] of sides[0]) {
      if (settled.has(id) || earlier.has(id) || !isDue(entry)) continue;
      if (!others.every((side) => isAlike(side.get(id), entry) && isDue(side.get(id)!))) continue;
      complain('lacks an item that both bridges recorded');
      return;
    }
  }

  /** Returns true if an entry from an earlier month is in no statement, although both bridges have long had it. */
  private isLate(
    { scenario, nowUs }: World,
    { wallUs }: Statement,
    lastUs: number,
    items: readonly StatementItem[],
    sides: readonly Entered['entries'][],
  ): boolean {
    const before = wallUs - scenario.parameters.billingMonthUs;
    const isOld = (entry: (Entry & { readonly sinceUs: number }) | undefined): boolean =>
      entry !== undefined && entry.wallUs <= before && entry.sinceUs < nowUs - SETTLED_US;
    return lastUs < before && items.some(({ id }) => sides.every((side) => isOld(side.get(id))));
  }
}

function isAlike(
  one: Pick<Entry, 'micros' | 'isLeft'> | undefined,
  other: Pick<Entry, 'micros' | 'isLeft'>,
): boolean {
  return one !== undefined && one.micros === other.micros && one.isLeft === other.isLeft;
}

function questionOf({ origin, originBoot, n }: Envelope): string {
  return `${origin} ${originBoot} ${n}`;
}

function nameOf({ left, right, currency }: Account): string {
  return `${left} ${right} ${currency}`;
}

function bridgesOf({ machines }: World, ...sides: Machine[]): Machine[] {
  return machines.filter(
    ({ spec, cluster }) => spec.types.includes('bridge') && sides.some((one) => one.cluster === cluster),
  );
}
