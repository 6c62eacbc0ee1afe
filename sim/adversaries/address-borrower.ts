import type { Join } from '../../core/membership/affiliation-bodies.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { JOIN } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** A joining node that gives another node's address as its own, so a callback reaches that other node. */
export class AddressBorrower implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind !== JOIN || scene.neighbours.length === 0) return true;
    const { application, ...rest } = envelope.body;
    if (application === null) return true;
    const other = scene.neighbours[scene.draw(scene.second, 0) % scene.neighbours.length];
    envelope.body = {
      ...rest,
      application: { ...application, address: scene.addressOf(other) },
    } satisfies Join;
    scene.touch();
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(): void {
    // This adversary acts only when its node joins.
  }
}
