import type * as directory from '../directory/node.ts';
import { added, derived, integer, table, type Of } from '../kernel/shape.ts';
import type { AgentHooks } from '../agents/node.ts';
import type { NodeConfig } from '../schema/config.ts';
import { diskKey, featureName } from '../schema/disk-records.ts';
import { writeShape } from './feature-writes.ts';

/** What nodes hold for all features: which of them has KEYS sign what, what the disk has yet to keep, the newest of it by key, and when it is asked again. */
export const FOR_ALL = {
  /** When the first feature has something to do; null: it is to be found out, since one of them has had a step. */
  nextUs: derived<number | null>(),
  asked: added(table(integer, featureName)),
  writes: added(table(integer, writeShape)),
  writesByKey: added(table(diskKey, integer)),
  writeAgainUs: added(integer),
};

/** What all features of a node hold, by name. Nodes that hold nothing share one: it is changed through `hooks.ownFeatures`. */
export type Features = Readonly<OwnFeatures>;
export type OwnFeatures = { [Name in keyof typeof FOR_ALL]: Of<(typeof FOR_ALL)[Name]> } & Record<
  string,
  unknown
>;

/** To be called when a feature gets a step: it may have something else to do afterwards. */
export function forgetNextWake(node: Node): void {
  if (node.features.nextUs !== null) node.hooks.ownFeatures(node).nextUs = null;
}

/** A node that may have features. */
export interface Node extends directory.Node {
  config: NodeConfig;
  features: Features;
  readonly hooks: FeatureHooks;
}

export interface FeatureHooks extends AgentHooks {
  /** What the node goes by, with all that its features change of it. */
  configInForce(node: Pick<Node, 'given' | 'features'>): NodeConfig;
  /** What its features hold, to be changed. */
  ownFeatures(node: Pick<Node, 'features'>): OwnFeatures;
}
