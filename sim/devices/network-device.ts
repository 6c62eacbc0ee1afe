import { assert } from '../../core/kernel/assert.ts';
import { NOBODY } from '../../core/kernel/peers.ts';
import { DIALLED, type Dialled, type DIAL } from '../../core/schema/kinds.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { CUTS } from '../base/link-fault-state.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { DeviceAnswer } from './device-answer.ts';
import { because } from '../../core/wording/reason.ts';

const DIAL_TIMEOUT_US = 3_000_000;

/** Simulates a dial. A reply or refusal takes one round trip. A partition or an unreachable node causes a timeout. */
export function dial(world: World, from: Machine, envelope: Envelope<typeof DIAL>): DeviceAnswer {
  const { peer, address } = envelope.body;
  const to = world.machines[world.identities.find(address) ?? NOBODY];
  if (to === undefined || to.spec.isUnreachable === true || isCut(world, from, to, envelope.kind))
    return answer(
      { peer: null, isReached: false, detail: because('dial-timed-out', address) },
      DIAL_TIMEOUT_US,
    );
  assert(world.owns(to), 'a node dials inside its own cluster');
  const { network } = world;
  const word = network.wordOf(envelope, from.key, to.key, world.keyOf(envelope.origin), world.nowUs);
  const delayUs =
    network.delayUs(from.region, to.region, word) + network.delayUs(to.region, from.region, ~word);
  if (!to.isUp)
    return answer({ peer: null, isReached: false, detail: because('dial-refused', address) }, delayUs);
  const isReached = peer === null || peer === to.peer;
  const detail = isReached ? '' : because('dial-other-node', address);
  return answer({ peer: to.peer, isReached, detail }, delayUs);
}

function answer(body: Dialled, delayUs: number): DeviceAnswer {
  return { kind: DIALLED, body, delayUs };
}

function isCut(world: World, from: Machine, to: Machine, kind: number): boolean {
  const { network } = world;
  const cuts = (one: Machine, other: Machine): boolean =>
    network
      .link(one.cluster, other.cluster)
      .harms.some((fault) => fault.act === CUTS && fault.concerns(kind, one.peer, other.peer));
  return from !== to && (cuts(from, to) || cuts(to, from));
}
