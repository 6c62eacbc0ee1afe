import type { Subscription, Tariff, Use } from '../../core/economy/documents.ts';
import type { Ledger } from '../../core/economy/ledger-state.ts';
import type { Account } from '../../core/economy/usage-state.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { DecidedTariffs } from '../../core/schema/config.ts';
import { kindOf } from '../../core/node/kinds.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { ownPeerOf } from './conditions.ts';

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

/** What a node has been told of who pays in its cluster, in order of time. */
interface Known {
  readonly documents: Ledger['documents'];
  readonly size: number;
  readonly decided: DecidedTariffs | null;
  readonly tariffs: readonly Begun[];
  readonly subscriptions: ReadonlyMap<Peer, readonly Subscription[]>;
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
    const subscriptions = this.knownTo(machine)?.subscriptions.get(ownPeerOf(world, machine, user));
    const subscription = subscriptions?.findLast(hasBegun);
    return tariff === undefined || subscription === undefined || subscription.untilWallUs <= wallUs
      ? null
      : { tariff, subscription };
  }

  tariffsOf(machine: Machine): readonly Begun[] {
    return this.knownTo(machine)?.tariffs ?? [];
  }

  private knownTo({ node, index }: Machine): Known | null {
    const ledger = node.features['ledger'] as Ledger | null;
    if (ledger === null) return null;
    const { documents } = ledger;
    const decided = node.config.decided?.tariffs ?? null;
    let known = this.byMachine.get(index);
    if (known?.documents !== documents || known.size !== documents.size || known.decided !== decided) {
      known = read(documents, decided);
      this.byMachine.set(index, known);
    }
    return known;
  }
}

function read(documents: Ledger['documents'], decided: DecidedTariffs | null): Known {
  const subscriptions = new Map<Peer, Subscription[]>();
  const tariffs: Begun[] = [];
  for (const [name, { tariff, subscription }] of documents) {
    if (subscription !== null)
      subscriptions.set(subscription.subscriber, [
        ...(subscriptions.get(subscription.subscriber) ?? []),
        subscription,
      ]);
    const fromWallUs = tariff === null ? null : beginOf(name, tariff, decided);
    if (fromWallUs !== null) tariffs.push({ tariff: tariff!, fromWallUs });
  }
  const inOrder = (left: Subscription, right: Subscription): number => left.fromWallUs - right.fromWallUs;
  // Of two that begin at once the one holds that was to come last.
  const byDate = (left: Begun, right: Begun): number =>
    left.fromWallUs - right.fromWallUs || left.tariff.fromWallUs - right.tariff.fromWallUs;
  for (const all of subscriptions.values()) all.sort(inOrder);
  return { documents, size: documents.size, decided, subscriptions, tariffs: tariffs.sort(byDate) };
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

/** Lifelines are counted by the day in which a request stops to hold. */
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
