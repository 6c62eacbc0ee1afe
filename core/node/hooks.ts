import type { FeatureHooks } from '../feature/node.ts';
import { ownFeatures } from './feature-states.ts';
import { configInForce } from './config-in-force.ts';
import {
  findExportFault,
  holdsAnswer,
  onAnswer,
  onCrossed,
  onStepDone,
  onUnknownOperators,
  rank,
} from './feature-steps.ts';
import { onAbsent, onMemberChanged } from './member-changes.ts';

/** What rooms below ask of those above them. A node has them from its birth: see `createNode`. */
export const HOOKS: FeatureHooks = {
  onMemberChanged,
  onAbsent,
  onUnknownOperators,
  rank,
  holdsAnswer,
  onAnswer,
  onCrossed,
  onStepDone,
  findExportFault,
  configInForce,
  ownFeatures,
};
