import type { Machine } from '../world/machine.ts';
import { payloadOf } from '../../core/kernel/payload.ts';
import type { World } from '../world/world.ts';
import type { NodeConsole } from '../../core/node/console.ts';

/** Returns the console of a simulated node. Replies arrive only while the caller advances the world. */
export function consoleOf(world: World, machine: Machine): NodeConsole {
  return {
    node: machine.node,
    ask: (kind, body, hear) =>
      world.operators.order(machine, kind, body, (reply) => hear(payloadOf(reply.kind, reply.body))),
  };
}
