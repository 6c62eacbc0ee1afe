/** A live node's in-process console. The core accepts its commands as those of the node's owner. */
import { Envelope, createEnvelope } from '../../core/kernel/envelope.ts';
import { payloadOf, type BodyFor, type Kind, type Payload } from '../../core/kernel/payload.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { PENDING } from '../../core/schema/kinds.ts';
import { idOfConsole } from '../base/identity.ts';
import type { LiveNode, LocalUser } from './live-node.ts';

/** Maximum pending commands. The oldest is dropped. */
const MAX_ORDERS = 64;
const ORDER_MS = 10_000;

/** Receives a reply, and returns true if no further reply is expected. */
type Hear = (reply: Payload) => boolean;

export class LiveConsole implements LocalUser {
  readonly peer: Peer;
  readonly node: Node;
  private readonly live: LiveNode;
  private readonly waiting = new Map<number, Hear>();
  private nextN = 1;

  constructor(live: LiveNode) {
    this.live = live;
    this.node = live.driver.node;
    this.peer = live.ids.peerOf(idOfConsole(live.identity.id));
    live.console = this;
  }

  ask<K extends Kind>(kind: K, body: BodyFor<K>, hear: Hear): void {
    const n = this.nextN++;
    if (this.waiting.size >= MAX_ORDERS) this.waiting.delete(this.waiting.keys().next().value!);
    this.waiting.set(n, hear);
    const { peer, node, live } = this;
    const header = { from: peer, origin: peer, to: node.self, originBoot: live.bootNumber, n };
    live.driver.deliverOwn(createEnvelope(header, kind, body));
  }

  /** Sends a command and resolves to its first reply, or to null after `waitMs`. */
  order<K extends Kind>(kind: K, body: BodyFor<K>, waitMs = ORDER_MS): Promise<Payload | null> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(null), waitMs).unref();
      this.ask(kind, body, (reply) => {
        clearTimeout(timer);
        resolve(reply);
        return true;
      });
    });
  }

  receive({ kind, n, body }: Envelope): void {
    const hear = this.waiting.get(n);
    const isLast = hear?.(payloadOf(kind, body)) ?? true;
    if (isLast && kind !== PENDING) this.waiting.delete(n);
  }

  close(): void {
    this.waiting.clear();
  }
}
