import type { Outbox } from './envelope.ts';
import type { Now } from './time.ts';

/**
 * The context of one step, which every role and feature passes to the functions that act in it. Each layer names it
 * `Step`, with that layer's view of the node. It must not be retained after the step.
 */
export interface StepContext<Node> {
  readonly node: Node;
  readonly now: Now;
  readonly out: Outbox;
}
