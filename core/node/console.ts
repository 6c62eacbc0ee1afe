import type { Node } from './node-state.ts';

/** An operator's connection to a node. `ask` sends an order and passes each reply to `hear` until `hear` returns true. */
export interface NodeConsole {
  readonly node: Node;
  ask(kind: number, body: unknown, hear: (kind: number, body: unknown) => boolean): void;
}
