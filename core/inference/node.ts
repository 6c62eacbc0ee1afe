import type * as models from '../models/node.ts';
import type { Compute } from './compute.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends models.Node {
  compute: Compute | null;
}

export type Step = StepContext<Node>;
