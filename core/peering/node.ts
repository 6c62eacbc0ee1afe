import type * as membership from '../membership/node.ts';
import type { Border } from './sessions.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends membership.Node {
  readonly bridge: Border | null;
}

export type Step = StepContext<Node>;
