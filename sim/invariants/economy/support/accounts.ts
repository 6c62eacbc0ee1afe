import type { Subscription, Tariff, UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { DecidedTariffs } from '../../../../core/schema/config.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Node } from '../../../../core/node/node-state.ts';
import type { SimulatedArchive } from '../../../devices/archive.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ownPeerOf } from '../../support/node-conditions.ts';
import { chargesOf, microsOf } from './charges.ts';
import { indexOfWrittenLedger, type LedgerIndex, entriesInForce, refundedOf } from './ledger-index.ts';
import { DAY_US } from '../../support/constants.ts';
import { writtenBy } from '../../support/written-records.ts';
import type { DecisionLog } from '../../../people/governance/expected-settings.ts';
import { ADOPTED_TARIFF } from '../../governance/decision-logs.ts';

/** The message that a gateway sends with each metered answer. */
export const RECEIPT = kindOf('RESPONSE', 29);
/** A node's reply to an operator's ledger entries. */
export const LEDGER_SUBMITTED = kindOf('RESPONSE', 28);

/** With at most this many gateways, each one stores all accounts. */
export const ALL_KEEP = 2;
/** Longest lifetime of a request, including clock skew. */
export const LONGEST_US = 91_000_000;

export interface EffectiveTariff {
  readonly tariff: Tariff;
  readonly fromWallUs: number;
}

/** The tariffs that a node knows, in chronological order. */
interface Known {
  readonly index: LedgerIndex;
  /** The number of tariffs in the index when the list was built. */
  readonly count: number;
  readonly log: DecisionLog | undefined;
  readonly tariffs: readonly EffectiveTariff[];
}

export interface Terms {
  readonly tariff: Tariff;
  readonly subscription: Subscription;
}

export class KnownAccounts {
  private readonly byMachine = new Map<number, Known>();

  /** Returns the terms that the node now applies to a user, or null if the user has no account or there is no tariff. */
  termsOf(world: World, machine: Machine, user: Peer): Terms | null {
    const { wallUs } = world.stepper.clockOf(machine);
    const hasBegun = ({ fromWallUs }: EffectiveTariff | Subscription): boolean => fromWallUs <= wallUs;
    const tariff = this.tariffsOf(world, machine).findLast(hasBegun)?.tariff;
    const subscriptions = indexOfWrittenLedger(machine)?.subscriptions.get(ownPeerOf(world, machine, user));
    const subscription = subscriptions?.findLast(hasBegun);
    return tariff === undefined || subscription === undefined || subscription.untilWallUs <= wallUs
      ? null
      : { tariff, subscription };
  }

  tariffsOf(world: World, machine: Machine): readonly EffectiveTariff[] {
    const index = indexOfWrittenLedger(machine);
    if (index === null) return [];
    const log = writtenBy(machine)!.logs.get('cluster');
    const count = index.tariffs.size;
    let known = this.byMachine.get(machine.index);
    if (known?.index !== index || known.count !== count || known.log !== log) {
      const adopted = world.writtenDecisions
        .heardBy(machine, 0)
        .own.filter(({ what }) => what === ADOPTED_TARIFF);
      const fromWallUs = new Map(adopted.map((one) => [one.name, one.fromWallUs]));
      const decided = log === undefined ? null : { sinceWallUs: log.charter.wallUs, fromWallUs };
      this.byMachine.set(machine.index, (known = { index, count, log, tariffs: inOrder(index, decided) }));
    }
    return known.tariffs;
  }
}

/** Returns a subscriber's charges up to the month of `dueWallUs`, less the net credits up to `paidWallUs`. */
export function debtOf(
  tariffs: readonly EffectiveTariff[],
  machine: Machine,
  subscriber: Peer,
  uses: readonly UsageRecord[],
  dueWallUs: number,
  paidWallUs: number,
  arisenWallUs = Infinity,
): number {
  const entries = entriesInForce(machine, subscriber);
  const subscriptions = entries
    .flatMap((one) => (one.kind === 'subscription' ? one : []))
    .sort((left, right) => left.fromWallUs - right.fromWallUs);
  const charges = chargesOf(machine.node.config.parameters, tariffs, subscriptions, uses, dueWallUs).filter(
    ({ fromWallUs }) => fromWallUs <= arisenWallUs,
  );
  const credits = entries
    .flatMap((one) => (one.kind === 'subscription' ? [] : one))
    .filter(({ wallUs }) => wallUs <= paidWallUs);
  return (
    charges.reduce((sum, one) => sum + microsOf(one), 0) -
    credits.reduce((sum, one) => sum + one.micros, 0) +
    refundedOf(machine, subscriber, paidWallUs)
  );
}

function inOrder(index: LedgerIndex, decided: DecidedTariffs | null): EffectiveTariff[] {
  const tariffs: EffectiveTariff[] = [];
  for (const [name, tariff] of index.tariffs) {
    const fromWallUs = beginOf(name, tariff, decided);
    if (fromWallUs !== null) tariffs.push({ tariff, fromWallUs });
  }
  // If two tariffs take effect at once, the one with the later announced start wins.
  return tariffs.sort(
    (left, right) => left.fromWallUs - right.fromWallUs || left.tariff.fromWallUs - right.tariff.fromWallUs,
  );
}

/** Returns when a tariff takes effect, or null if it still needs a vote. */
function beginOf(
  name: string,
  { fromWallUs, noticeUs }: Tariff,
  decided: DecidedTariffs | null,
): number | null {
  // A tariff that was announced before governance began needs no vote.
  if (decided === null || fromWallUs - noticeUs < decided.sinceWallUs) return fromWallUs;
  const decidedWallUs = decided.fromWallUs.get(name);
  return decidedWallUs === undefined ? null : Math.max(fromWallUs, decidedWallUs + noticeUs);
}

/** Returns the billing day. A lifeline counts towards the day on which a gateway accepts the request. */
export function dayOf({ scenario }: Pick<World, 'scenario'>, wallUs: number): number {
  return Math.floor(wallUs / (scenario.parameters.billingDayUs || DAY_US));
}

const NO_USES: ReadonlyMap<string, UsageRecord> = new Map();

export function usesOnDisk(world: World, machine: Machine, user: Peer): UsageRecord[] {
  const { uses } = machine.node.archive as Partial<SimulatedArchive>;
  return [...(uses?.get(ownPeerOf(world, machine, user))?.values() ?? [])];
}

/** Returns a subscriber's usage records at a node by id, including those that are being written. Peers are the node's own. */
export function usesAt(node: Node, subscriber: Peer): ReadonlyMap<string, UsageRecord> {
  const stored = (node.archive as Partial<SimulatedArchive>).uses?.get(subscriber) ?? NO_USES;
  let amended: Map<string, UsageRecord> | null = null;
  for (const { use, isDropped } of node.features.usage?.unstored.values() ?? []) {
    if (use.subscriber !== subscriber) continue;
    amended ??= new Map(stored);
    if (isDropped) amended.delete(use.id);
    else amended.set(use.id, use);
  }
  return amended ?? stored;
}

export function tokensOf({ contextTokens, generatedTokens }: UsageRecord): number {
  return contextTokens + generatedTokens;
}
