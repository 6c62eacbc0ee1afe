/**
 * The statement of the fault model. docs/reference/fault-model.md says the same for users.
 *
 * The protocol must survive any number of crashes, pauses, partitions and lost messages. Only faults that destroy data
 * or trust have limits. The fault injector and `FaultModel` both read them here.
 */
import type { MaliciousRole } from '../../scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import { nameOfPair, pricedPeeringsOf } from '../support/priced-peerings.ts';

/** The time in which a cluster learns of a boot, an order or a decision, and in which queues drain after a fault. */
export const NEWS_US = 12_000_000;
/** The time in which a cluster resumes its full service after a fault. */
export const RECOVERY_US = 45_000_000;
/** The unimpeded time in which lost data must be copied again, and a renewal reaches every cache. */
export const REPAIR_US = 60_000_000;
/** The same for usage records, which anti-entropy includes only once they are two minutes old. */
export const SLOW_REPAIR_US = 300_000_000;

/** The longest pause of a node or a link that a stream must survive (R5.3-5). */
export const PAUSE_US = 30_000_000;

/** The worst lasting link that counts as a home connection instead of a fault: 5 Mbit/s, and 75 ms more each way. */
export const HOME_LINK = { leastBytesPerSecond: 625_000, mostDelayUs: 75_000 } as const;

/** The kinds of data that a group of nodes keeps together. */
type DataKind =
  | 'pods'
  | 'policies'
  | 'consents'
  | 'api-keys'
  | 'accounts'
  | 'settlements'
  | 'agents'
  | 'decisions'
  | 'membership';

/** A part of the model that a rule can rely on. */
export type Limit = DataKind | 'clocks';

export interface DataLimit {
  /** The name of such a node in reports. */
  readonly noun: string;
  /** How many of those nodes may lose data before the first loss is repaired. A sole node may not lose 'one'. */
  readonly losses: 'none' | 'one' | 'all-but-one' | 'all';
  readonly repairUs?: number;
  /** The Byzantine roles that none of the nodes may have. */
  readonly attacks?: readonly MaliciousRole[];
  /** Set if an operator who resets the majority gives up what it had confirmed until then (R6.1-11). */
  readonly endsAtReset?: true;
  /** Set if the data survives a restore of all its nodes. */
  readonly survivesRestores?: true;
  /** Set if the data survives a disk that silently loses synced writes. */
  readonly survivesLostWrites?: true;
}

/** The roles with which a validator counts as faulty. */
export const CONSENSUS_ATTACKS: readonly MaliciousRole[] = ['double-teller', 'document-forger'];

/** The roles with which a pod host's replicas do not count, so that no other host may lose data. */
export const REPLICA_ATTACKS: readonly MaliciousRole[] = ['document-forger', 'region-lying-host'];

/** The roles with which a bridge can falsify its own cluster's side of an account. */
export const BRIDGE_ATTACKS: readonly MaliciousRole[] = ['document-forger', 'replaying-bridge'];

export const DATA_LIMITS: Readonly<Record<DataKind, DataLimit>> = {
  // A write is safe once two disks have it. `findLoneReplicas` covers pods that had fewer hosts left.
  pods: { noun: 'pod host', losses: 'one' },
  // Adding, removing, wiping and restoring hosts undoes no confirmed change (R6.1-11).
  policies: { noun: 'pod host', losses: 'all-but-one', endsAtReset: true },
  // A restore or a reset that may have lost a withdrawal voids all earlier consents (R6.1-14).
  consents: { noun: 'pod host', losses: 'all-but-one', survivesRestores: true },
  // A lost disk can lose a key, but never revives one.
  'api-keys': { noun: 'API key host', losses: 'all', attacks: ['document-forger'] },
  accounts: { noun: 'gateway', losses: 'one', repairUs: SLOW_REPAIR_US },
  // The bridges of both clusters keep an account. `settlements-whole` reports entries that had fewer copies.
  settlements: { noun: 'bridge', losses: 'all-but-one', attacks: BRIDGE_ATTACKS },
  agents: { noun: 'agent host', losses: 'all' },
  // More than three validators tolerate more; see `exceedsValidatorLimit`.
  decisions: { noun: 'validator', losses: 'one' },
  membership: { noun: 'node', losses: 'all-but-one', survivesLostWrites: true },
};

/** The nodes that keep one kind of data for a cluster or an assembly. */
export interface Keepers {
  readonly kind: DataKind;
  /** The name of the cluster or assembly, or those of an account's two clusters. */
  readonly owner: string;
  readonly nodes: readonly string[];
}

/** Lists the keepers of each kind of data that the scenario has. */
export function keepersOf(scenario: ResolvedScenario): Keepers[] {
  const { clusters, assemblies = [], pods = [], agents } = scenario;
  const all = assemblies.map(({ name, tellers: validators }): Keepers => ({
    kind: 'decisions',
    owner: name,
    nodes: validators,
  }));
  const hasKeys = mayHaveApiKeys(scenario);
  for (const { between } of pricedPeeringsOf(scenario)) {
    const bridges = scenario.nodes.filter(
      (one) => between.includes(one.cluster) && one.types.includes('bridge'),
    );
    all.push({
      kind: 'settlements',
      owner: nameOfPair(between),
      nodes: bridges.map(({ name }) => name),
    });
  }
  for (const { name: owner, economy, governance } of clusters) {
    const members = scenario.nodes.filter(({ cluster }) => cluster === owner);
    const add = (kind: DataKind, roles?: ResolvedNode['types']): void => {
      const nodes = members.filter(({ types }) => roles?.some((role) => types.includes(role)) ?? true);
      all.push({ kind, owner, nodes: nodes.map(({ name }) => name) });
    };
    if (pods.some(({ cluster }) => cluster === owner)) {
      add('pods', ['pod-host']);
      add('policies', ['pod-host']);
      add('consents', ['pod-host']);
    }
    if (hasKeys) add('api-keys', ['gateway', 'index', 'pod-host']);
    if (economy !== undefined) add('accounts', ['gateway']);
    if (agents !== undefined) add('agents', ['compute']);
    if (governance !== undefined) all.push({ kind: 'decisions', owner, nodes: governance.tellers });
    // A sole node has no members to forget.
    if (members.length > 1) add('membership');
  }
  return all;
}

/** Returns how many of `size` nodes may lose data at a time. */
export function toleratedLosses({ losses }: DataLimit, size: number): number {
  return { none: 0, one: Math.min(1, size - 1), 'all-but-one': size - 1, all: Infinity }[losses];
}

/** When a rule must hold. */
export interface Holds {
  readonly when: 'always' | 'within the model' | 'once settled';
  /** Beyond one of these limits, breaking the rule is a loss instead of a violation. */
  readonly limits: readonly Limit[];
}

export const ALWAYS: Holds = { when: 'always', limits: [] };

export function withinModel(...limits: Limit[]): Holds {
  return { when: 'within the model', limits };
}

/** For rules that demand progress. They ask `settled.ts` when it is due. None applies once a whole cluster is lost. */
export function onceSettled(...limits: Limit[]): Holds {
  return { when: 'once settled', limits: [...limits, 'membership'] };
}

/** Returns true if an order may create an API key, for an operator or for a member's account. */
export function mayHaveApiKeys({ orders = [] }: ResolvedScenario): boolean {
  return orders.some(({ kind }) => kind === 'createApiKey' || kind === 'changeAccount');
}
