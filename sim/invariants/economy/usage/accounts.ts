import type { Subscription, Tariff, Use } from '../../../../core/economy/ledger/documents.ts';
import type { Account } from '../../../../core/economy/usage/state.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { DecidedTariffs } from '../../../../core/schema/config.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { indexOfLedger, type LedgerIndex } from '../ledger/ledger-index.ts';

/** What a gateway sends with each answer that it has counted. */
export const RECEIPT = kindOf('RESPONSE', 29);

/** How well requests are protected, best first, as on the wire. */
export const PRIORITIES = ['lifeline', 'paid', 'arrears', 'no account'] as const;
export const [LIFELINE, PAID, ARREARS, NO_ACCOUNT] = [0, 1, 2, 3];
export const OVERLOADED = 3;
/** For so long at most a request is held, by clocks that may be wrong. */
export const LONGEST_US = 91_000_000;

const DAY_US = 86_400_000_000;

/** A tariff, and from when it is in force. */
export interface Begun {
  readonly tariff: Tariff;
  readonly fromWallUs: number;
}

/** The tariffs that a node has been told of, in order of time. */
interface Known {
  readonly index: LedgerIndex;
  /** How many the index had then. */
  readonly count: number;
  readonly decided: DecidedTariffs | null;
  readonly tariffs: readonly Begun[];
}

/** What somebody pays by, as a node knows it. */
export interface Terms {
  readonly tariff: Tariff;
  readonly subscription: Subscription;
}

/** Who has an account, by what lies in the ledgers of nodes. */
export class KnownAccounts {
  private readonly byMachine = new Map<number, Known>();

  /** By what a node goes now where somebody asks it for something; null: that person has no account, or nobody pays. */
  termsOf(world: World, machine: Machine, user: Peer): Terms | null {
    const { wallUs } = world.stepper.clockOf(machine);
    const hasBegun = ({ fromWallUs }: Begun | Subscription): boolean => fromWallUs <= wallUs;
    const tariff = this.tariffsOf(machine).findLast(hasBegun)?.tariff;
    const subscriptions = indexOfLedger(machine)?.subscriptions.get(ownPeerOf(world, machine, user));
    const subscription = subscriptions?.findLast(hasBegun);
    return tariff === undefined || subscription === undefined || subscription.untilWallUs <= wallUs
      ? null
      : { tariff, subscription };
  }

  tariffsOf(machine: Machine): readonly Begun[] {
    const index = indexOfLedger(machine);
    if (index === null) return [];
    const decided = machine.node.config.decided?.tariffs ?? null;
    const count = index.tariffs.size;
    let known = this.byMachine.get(machine.index);
    if (known?.index !== index || known.count !== count || known.decided !== decided)
      this.byMachine.set(
        machine.index,
        (known = { index, count, decided, tariffs: inOrder(index, decided) }),
      );
    return known.tariffs;
  }
}

function inOrder(index: LedgerIndex, decided: DecidedTariffs | null): Begun[] {
  const tariffs: Begun[] = [];
  for (const [name, tariff] of index.tariffs) {
    const fromWallUs = beginOf(name, tariff, decided);
    if (fromWallUs !== null) tariffs.push({ tariff, fromWallUs });
  }
  // Of two that begin at once the one holds that was to come last.
  return tariffs.sort(
    (left, right) => left.fromWallUs - right.fromWallUs || left.tariff.fromWallUs - right.tariff.fromWallUs,
  );
}

/** Null: operators who decide together have not decided on it. */
function beginOf(
  name: string,
  { fromWallUs, noticeUs }: Tariff,
  decided: DecidedTariffs | null,
): number | null {
  // What was announced before they began to decide holds.
  if (decided === null || fromWallUs - noticeUs < decided.sinceWallUs) return fromWallUs;
  const decidedWallUs = decided.fromWallUs.get(name);
  return decidedWallUs === undefined ? null : Math.max(fromWallUs, decidedWallUs + noticeUs);
}

/** Lifelines are counted by the day on which a gateway accepts the request. */
export function dayOf({ scenario }: Pick<World, 'scenario'>, wallUs: number): number {
  return Math.floor(wallUs / (scenario.parameters.billingDayUs || DAY_US));
}

/** What a node has of one subscriber. */
export function usesOf(account: Account | undefined): Use[] {
  const uses: Use[] = [];
  for (const month of account?.months.values() ?? []) for (const use of month.values()) uses.push(use);
  return uses;
}

export function tokensOf({ contextTokens, generatedTokens }: Use): number {
  return contextTokens + generatedTokens;
}
