import type * as directory from '../directory/node.ts';
import { optional, derived, integer, table, type Of } from '../kernel/shape.ts';
import type { AgentHooks } from '../agents/node.ts';
import type { NodeConfig } from '../schema/config.ts';
import { diskKey, featureName } from '../schema/disk-records.ts';
import type { Archive } from './archive.ts';
import { writeShape } from './feature-writes.ts';
import type { StepContext } from '../kernel/step.ts';

/** State shared by all features: pending signatures and writes, the latest write per key, and the retry time. */
export const SHARED_FIELDS = {
  /** Cached earliest wake-up time of any feature. Null means that it must be recomputed. */
  nextUs: derived<number | null>(),
  asked: optional(table(integer, featureName)),
  writes: optional(table(integer, writeShape)),
  writesByKey: optional(table(diskKey, integer)),
  writeAgainUs: optional(integer),
};

/**
 * The type of each feature's state, by the feature's name. A feature adds itself with `declare module`, as `core/settings/` does.
 * @public
 */
// oxlint-disable-next-line typescript/no-empty-object-type
export interface FeatureStates {}

/** The names whose declared state has this type. */
export type NameOfState<State> = {
  [Name in keyof FeatureStates]: FeatureStates[Name] extends State ? Name : never;
}[keyof FeatureStates];

type SharedFields = { [Name in keyof typeof SHARED_FIELDS]: Of<(typeof SHARED_FIELDS)[Name]> };
type States = { [Name in keyof FeatureStates]: FeatureStates[Name] | null };

/** Each feature's state, by name. Nodes without any share one object, so modify it only via `hooks.ownFeatures`. */
export type Features = Readonly<OwnFeatures>;
export type OwnFeatures = SharedFields & States & Record<string, unknown>;

/** Invalidates the cached wake-up time. Call it whenever a feature runs. */
export function forgetNextWake(node: Node): void {
  if (node.features.nextUs !== null) node.hooks.ownFeatures(node).nextUs = null;
}

export interface Node extends directory.Node {
  config: NodeConfig;
  features: Features;
  readonly archive: Archive;
  readonly hooks: FeatureHooks;
}

export type Step = StepContext<Node>;

export interface FeatureHooks extends AgentHooks {
  configInForce(node: Pick<Node, 'given' | 'features'>): NodeConfig;
  ownFeatures(node: Pick<Node, 'features'>): OwnFeatures;
  onPeeringsSupplied(step: Step): void;
}
