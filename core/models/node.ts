import type * as pods from '../pods/node.ts';
import type { ModelHost } from './model-state.ts';
import type { StepContext } from '../kernel/step.ts';

export interface Node extends pods.Node {
  models: ModelHost | null;
  /** The running and queued jobs. Models that they use must not be evicted. */
  readonly compute: {
    readonly jobs: readonly {
      readonly isStarted: boolean;
      readonly version: string;
      readonly want: { readonly model: string };
    }[];
  } | null;
}

export type Step = StepContext<Node>;
