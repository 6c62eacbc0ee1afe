import type * as agents from '../agents/node.ts';
import type { IndexNode } from './index-node.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends agents.Node {
  readonly index: IndexNode | null;
}

export type Step = StepContext<Node>;
