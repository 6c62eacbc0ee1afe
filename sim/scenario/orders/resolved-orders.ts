import type { Parameters } from '../../../core/schema/parameters.ts';
import type { ResolvedPrice } from '../resolved.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';

/** A timed command from an operator, publisher or pod owner. Pods are named by number, starting at `p1`. */
export type ResolvedOrder =
  | ({
      readonly kind:
        | 'join'
        | 'leave'
        | 'drain'
        | 'supplyDocuments'
        | 'inviteTester'
        | 'inviteMember'
        | 'refuseMember';
      readonly nodes: readonly string[];
    } & Timed)
  /** Operators release pod hosts from quarantine and confirm their clocks. */
  | ({ readonly kind: 'releasePods'; readonly nodes: readonly string[] } & Timed)
  /** Operators order these nodes to continue without the hosts that a majority lacks. */
  | ({ readonly kind: 'resetMajority'; readonly nodes: readonly string[] } & Timed)
  /** Operators override protocol parameters on these nodes. */
  | ({
      readonly kind: 'set';
      readonly nodes: readonly string[];
      readonly parameters: Partial<Parameters>;
    } & Timed)
  /** An operator limits these nodes to a trust level. The highest level lifts the limit. */
  | ({ readonly kind: 'demote'; readonly nodes: readonly string[]; readonly level: number } & Timed)
  /** The key of the node `auditor` signs an audit. If it is null, an operator attests community nodes as verified. */
  | ({
      readonly kind: 'verify';
      readonly nodes: readonly string[];
      readonly auditor: string | null;
      readonly uptimePpm: number;
      readonly forUs: number;
    } & Timed)
  | ({ readonly kind: 'peer' } & PeeringTerms & Timed)
  /** The first cluster withdraws from the peering. */
  | ({ readonly kind: 'unpeer'; readonly between: readonly [string, string] } & Timed)
  | ({
      readonly kind: 'pull' | 'remove' | 'check' | 'update';
      readonly nodes: readonly string[];
      readonly model: string;
    } & Timed)
  /** A publisher points the stable channel at a version, which may be an older one. */
  | ({ readonly kind: 'release'; readonly model: string; readonly version: number } & Timed)
  /** A publisher withdraws a version. Nodes must stop serving it within `afterUs`. */
  | ({
      readonly kind: 'recall';
      readonly model: string;
      readonly version: number;
      readonly afterUs: number;
    } & Timed)
  | ({
      readonly kind: 'setPolicy';
      readonly pods: readonly string[];
      readonly policy: DataLocationPolicy;
    } & Timed)
  /** Owners delete the pods, withdraw all consents for them, or collect their access receipts. */
  | ({
      readonly kind: 'deletePods' | 'withdrawConsents' | 'takeReceipts';
      readonly pods: readonly string[];
    } & Timed)
  /** Operators lock the pods' owners, erase the pods after notice, or try to erase them without a valid order. */
  | ({ readonly kind: 'lockOwners' | 'erasePods' | 'sparePods'; readonly pods: readonly string[] } & Timed)
  | AccountOrder
  /** All agent owners in these clusters stop their agents, revoke consent, or query their status. */
  | ({
      readonly kind: 'stopAgents' | 'revokeAgents' | 'askAgents';
      readonly clusters: readonly string[];
    } & Timed)
  /** An operator of each of these clusters creates an API key, or revokes all its keys. */
  | ({ readonly kind: 'createApiKey' | 'revokeApiKeys'; readonly clusters: readonly string[] } & Timed)
  /** A client asks each of these clusters for the clusters that it has discovered. */
  | ({ readonly kind: 'listClusters'; readonly clusters: readonly string[] } & Timed);

/** The things that can happen to an account. docs/reference/scenario.md describes them. */
export const ACCOUNT_ACTIONS = [
  'createKey',
  'dropKey',
  'revokeKey',
  'lock',
  'close',
  'refund',
  'reverseRefund',
  'transfer',
  'replace',
  'refundTwice',
] as const;
export type AccountAction = (typeof ACCOUNT_ACTIONS)[number];

/** A change to the account of one member of a cluster. */
export interface AccountOrder extends Timed {
  /** The kind of order. */
  readonly kind: 'changeAccount';
  /** The member's cluster. */
  readonly cluster: string;
  /** The member's number, from 1. */
  readonly member: number;
  /** What happens to the account. */
  readonly action: AccountAction;
}

interface Timed {
  readonly atUs: number;
}

interface PeeringTerms {
  readonly between: readonly [string, string];
  /** The models that each side exports, in the order of `between`. `*` means all models. */
  readonly exports: readonly [readonly string[], readonly string[]];
  /** Null means that the peering does not expire. */
  readonly untilUs: number | null;
  /** Null means unlimited. */
  readonly maxInFlight: number | null;
  /** If absent, the price is unchanged. */
  readonly price?: ResolvedPrice;
}

export type OrderKind = ResolvedOrder['kind'];
