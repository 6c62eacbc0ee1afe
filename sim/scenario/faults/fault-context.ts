import type { ResolvedTopology } from '../data/resolved-data.ts';
import type { Problems } from '../problems.ts';
import type { Fault } from './fault-schema.ts';
import type { ResolvedNode } from '../resolved.ts';
import type { FaultWithDuration, ResolvedFault } from './resolved-faults.ts';
import type { Cluster } from '../schema.ts';
import type { SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';

export interface ResolveContext {
  readonly durationUs: number;
  readonly clusters: SectionEntries<Cluster>;
  /** Nodes by cluster. The value is null if the cluster has an error that was already reported. */
  readonly nodes: ReadonlyMap<string, readonly ResolvedNode[] | null>;
  /** Null if the topology has an error that was already reported. */
  readonly topology?: ResolvedTopology | null | undefined;
  readonly problems: Problems;
}

export interface FaultContext extends ResolveContext {
  /** The names of all faults, or null if an invalid fault makes the list incomplete. */
  readonly faultNames: readonly string[] | null;
}

export type EffectOf<F extends ResolvedFault> = F extends unknown ? Omit<F, keyof FaultWithDuration> : never;

/** One resolver for each fault kind. For invalid input, a resolver records a problem and may return no effects. */
export type ResolveEffects<F extends ResolvedFault> = {
  readonly [K in F['kind'] & keyof Fault]: (
    written: NonNullable<Fault[K]>,
    place: SourcePath,
    stage: FaultContext,
  ) => EffectOf<F>[];
};
