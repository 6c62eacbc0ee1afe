import type { Parameters } from '../../../core/schema/parameters.ts';
import type { ResolvedPrice } from '../resolved.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';

/**
 * What operators, publishers and owners order at some time, as data: whether a person planned it or chance drew it. Plain JSON.
 * Pods are called by their number, `p1` for the first.
 */
export type ResolvedOrder =
  /** Operators tell nodes to join their cluster, or to leave it. */
  | ({ readonly kind: 'join' | 'leave'; readonly nodes: readonly string[] } & Timed)
  /** Operators release the quarantine of pod hosts, and confirm their clocks. */
  | ({ readonly kind: 'releasePods'; readonly nodes: readonly string[] } & Timed)
  /** Operators tell nodes other numbers of the protocol. */
  | ({
      readonly kind: 'set';
      readonly nodes: readonly string[];
      readonly parameters: Partial<Parameters>;
    } & Timed)
  /** Operators of two clusters sign the next terms of their peering. */
  | ({ readonly kind: 'peer' } & PeeringTerms & Timed)
  /** Those of the first withdraw it. */
  | ({ readonly kind: 'unpeer'; readonly between: readonly [string, string] } & Timed)
  /** Operators tell nodes what to do with a model that moves. */
  | ({
      readonly kind: 'pull' | 'remove' | 'check' | 'update';
      readonly nodes: readonly string[];
      readonly model: string;
    } & Timed)
  /** A publisher points the stable channel at a version, whichever it pointed at before. */
  | ({ readonly kind: 'release'; readonly model: string; readonly version: number } & Timed)
  /** A publisher withdraws a version: nobody serves it from so long after. */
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
  /** Owners delete pods; take back at once whatever they have authorised of them; or take over the receipts of their uses. */
  | ({
      readonly kind: 'deletePods' | 'withdrawConsents' | 'takeReceipts';
      readonly pods: readonly string[];
    } & Timed)
  /** All owners of agents in these clusters stop them, withdraw their consent, or ask how they are doing. */
  | ({
      readonly kind: 'stopAgents' | 'revokeAgents' | 'askAgents';
      readonly clusters: readonly string[];
    } & Timed)
  /** Somebody asks which clusters are known in these. */
  | ({ readonly kind: 'listClusters'; readonly clusters: readonly string[] } & Timed);

interface Timed {
  readonly atUs: number;
}

export interface PeeringTerms {
  readonly between: readonly [string, string];
  /** What each of them exports to the other, in the order of `between`; `*` for all. */
  readonly exports: readonly [readonly string[], readonly string[]];
  /** null: to the end. */
  readonly untilUs: number | null;
  /** null: as many as come. */
  readonly maxInFlight: number | null;
  /** Absent: as before. */
  readonly price?: ResolvedPrice;
}

export type OrderKind = ResolvedOrder['kind'];
