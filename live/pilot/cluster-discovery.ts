/** A live node's in-process operator console, and the cluster discovery API on top of it. */
import type { Peer } from '../../core/kernel/peers.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { PENDING } from '../../core/schema/kinds.ts';
import type { Node } from '../../core/node/node-state.ts';
import { NodeDiscovery, type JoinOptions, type NodeConsole } from '../../sim/conform/cluster-discovery.ts';
import { idOfConsole } from '../base/identity.ts';
import type { LiveNode, LocalUser } from '../node/live-node.ts';

/** Maximum pending commands. The oldest is dropped. */
const MAX_ORDERS = 64;

type Hear = (kind: number, body: unknown) => boolean;

/** An in-process client whose commands the node accepts as its operator's. */
export class LiveConsole implements NodeConsole, LocalUser {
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

  ask(kind: number, body: unknown, hear: Hear): void {
    const n = this.nextN++;
    if (this.waiting.size >= MAX_ORDERS) this.waiting.delete(this.waiting.keys().next().value!);
    this.waiting.set(n, hear);
    const envelope = new Envelope();
    envelope.kind = kind;
    envelope.from = envelope.origin = this.peer;
    envelope.to = this.node.self;
    envelope.originBoot = this.live.bootNumber;
    envelope.n = n;
    envelope.body = body;
    this.live.driver.deliverOwn(envelope);
  }

  receive({ kind, n, body }: Envelope): void {
    const hear = this.waiting.get(n);
    const isLast = hear?.(kind, body) ?? true;
    if (isLast && kind !== PENDING) this.waiting.delete(n);
  }

  close(): void {
    this.waiting.clear();
  }
}

/** Returns the cluster discovery API of a node in this process. */
export function discoveryOf(console: LiveConsole, options: JoinOptions = {}): NodeDiscovery {
  return new NodeDiscovery(console, options);
}
