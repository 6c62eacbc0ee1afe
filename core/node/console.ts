import type { Node } from './node-state.ts';

/** An operator's connection to a node. `ask` sends an order and passes each reply to `onReply` until `onReply` returns true. */
export interface NodeConsole {
  readonly node: Node;
  ask(kind: number, body: unknown, onReply: (kind: number, body: unknown) => boolean): void;
}
