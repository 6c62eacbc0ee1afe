import type { ChangeName } from '../../core/governance/rules/changes.ts';
import type { Track } from '../../core/governance/rules/tracks.ts';
import type { BEHAVIOURS, EXTRA_HABITS } from './governance-schema.ts';

/**
 * How the operators of a cluster decide together, and what they want. Plain JSON. Operators are called by their number, from 1; those who
 * are admitted in the course of the story have the next ones.
 */
export interface ResolvedGovernance {
  /** When they bring their charter. */
  readonly fromUs: number;
  /** How often each looks what there is to decide. */
  readonly lookUs: number;
  /** Who has a node that is down for so long has another count for it. */
  readonly replaceUs: number;
  /** How many of those who would vote do not, for each other ballot that they were asked to cast lately. */
  readonly tiresPpm: number;
  /** The node that counts for each of them, by name. */
  readonly tellers: readonly string[];
  /** Who is not honest, or does not always vote. */
  readonly people: readonly ResolvedPeople[];
  readonly tracks: readonly Track[];
  /** In order of time. */
  readonly proposals: readonly ResolvedProposal[];
}

/** Operators of several clusters who decide together. They are numbered anew. */
export interface ResolvedAssembly extends ResolvedGovernance {
  /** `region eu`, or `council`. */
  readonly name: string;
  /** `region eu`, or `council eu americas asia`: see core/governance/rules/scopes.ts. */
  readonly scope: string;
  /** Where each comes from, and its number there. Those without a teller have no seat at first: they may be elected. */
  readonly members: readonly { readonly cluster: string; readonly number: number }[];
}

export type Behaviour = (typeof BEHAVIOURS)[number];

export interface ResolvedPeople {
  readonly operators: readonly number[];
  readonly are: Behaviour;
  /** Further habits that they combine with `are`. */
  readonly also?: readonly (typeof EXTRA_HABITS)[number][];
  readonly votesPpm: number;
  /** Of delegating ones: to whom; of bribed ones: who pays; of sybils: who they are. */
  readonly whom?: number;
  /** Of bribed ones: how much, where they ask for 1 on average. */
  readonly pays?: number;
  /** Of spamming ones: how often; of delegating ones: how often they change their minds. */
  readonly everyUs?: number;
  /** On how many proposals they comment; absent: on none. */
  readonly commentsPpm?: number;
  /** How often they have another node count for them; absent: only where they have to. */
  readonly movesUs?: number;
}

export interface ResolvedProposal {
  readonly atUs: number;
  readonly by: number;
  /** It is the title of the document. */
  readonly name: string;
  readonly track: string;
  readonly changes: readonly ResolvedChange[];
  /** How much better than what there is it seems to everybody, and where it would take the cluster, which is at 0, 0. */
  readonly appeal: number;
  readonly position: readonly [number, number];
  /** Who wants it, and who does not, whatever it is. */
  readonly wantedBy: readonly number[];
  readonly unwantedBy: readonly number[];
}

/** See `changes.ts`: what a change is about, and the value that it gives it. */
export interface ResolvedChange {
  readonly what: ChangeName;
  /** Of a confirmation, the name of the earlier proposal; of a model, its version as `lifeos/summary-v1@2`; of what is followed, its scope. */
  readonly name: string;
  readonly value: number | null;
  /** Who is admitted or removed, or stands for a seat. */
  readonly operator?: number;
  /** The node that counts for whoever is admitted, or speaks for a cluster, by name. */
  readonly teller?: string;
  /** A node that is removed, or may come back, by name. */
  readonly node?: string;
}
