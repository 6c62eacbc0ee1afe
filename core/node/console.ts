import type { Node } from './node-state.ts';
import type { BodyFor, Kind, Payload } from '../kernel/payload.ts';

/** An operator's connection to a node. `ask` sends an order and passes each reply to `onReply` until `onReply` returns true. */
export interface NodeConsole {
  readonly node: Node;
  ask<K extends Kind>(kind: K, body: BodyFor<K>, onReply: (reply: Payload) => boolean): void;
}
