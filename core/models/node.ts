import type * as pods from '../pods/node.ts';
import type { ModelHost } from './model-state.ts';

/** A node that may keep models. */
export interface Node extends pods.Node {
  models: ModelHost | null;
  /** What is at work here, or waits: models that are in use stay. */
  readonly compute: {
    readonly jobs: readonly {
      readonly isStarted: boolean;
      readonly version: string;
      readonly want: { readonly model: string };
    }[];
  } | null;
}
