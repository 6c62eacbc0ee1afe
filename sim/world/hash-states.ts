import { Digest } from '../../core/kernel/digest.ts';
import { foldNode } from '../../core/node/node-state.ts';
import type { Identities } from '../base/identities.ts';
import { reverseMaps } from '../base/wire.ts';
import type { Machine } from './machine.ts';

/** Adds each node's state to its machine's digest. A checked run then reverses the maps, whose order must not matter. */
export function hashStates(machines: readonly Machine[], identities: Identities): void {
  const chain = new Digest();
  for (const machine of machines) {
    const ranking = machine.wire === null ? identities.ranking : undefined;
    const state = foldNode(machine.node, ranking);
    machine.keepChain(machine.copyChain(chain).word(state.high).word(state.low));
    if (machine.wire !== null) reverseMaps(machine.node);
  }
}
