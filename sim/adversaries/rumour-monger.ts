import type { Peer } from '../../core/kernel/peers.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { DEAD, SUSPECT, type Member } from '../../core/membership/member.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { GOSSIP } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';
import { membersCarriedBy } from './carried-members.ts';

/** A member that falsely reports other members as suspect or dead every second, and cites third nodes as the source. */
export class RumourMonger implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  /** The latest gossip record of each member. */
  private readonly received = new Map<Peer, Member>();

  onOutgoing(envelope: Envelope): boolean {
    this.listen(envelope);
    return true;
  }

  onIncoming(envelope: Envelope): boolean {
    this.listen(envelope);
    return true;
  }

  onTick(scene: AdversaryContext): void {
    const items = scene.neighbours.flatMap((peer) => {
      const known = this.received.get(peer);
      if (known === undefined || !scene.isInShare(scene.keyOf(peer), scene.second)) return [];
      const from = scene.neighbours[scene.draw(scene.second, scene.keyOf(peer)) % scene.neighbours.length];
      const state = scene.draw(scene.keyOf(peer), scene.second, 1) < 0x80000000 ? SUSPECT : DEAD;
      const isLast = scene.draw(scene.keyOf(peer), scene.second, 2) % LAST_ONE_IN === 0;
      const incarnation = isLast ? Number.MAX_SAFE_INTEGER : known.incarnation;
      return [{ ...known, incarnation, state, from, certificate: null }];
    });
    if (items.length === 0) return;
    for (const to of scene.neighbours) {
      const body = { items: items.slice(0, MOST_ITEMS) };
      const { self } = scene;
      scene.send({
        kind: GOSSIP,
        from: self,
        to,
        origin: self,
        originBoot: 1,
        n: scene.second,
        attempt: 0,
        body,
      });
      scene.touch();
    }
  }

  /** Keeps each member's record with the highest incarnation. */
  private listen(envelope: Envelope): void {
    for (const carried of membersCarriedBy(envelope)) {
      const known = this.received.get(carried.peer);
      if (known === undefined || carried.incarnation > known.incarnation)
        this.received.set(carried.peer, carried);
    }
  }
}

/** One in this many rumours uses the highest possible incarnation, which no refutation can exceed. */
const LAST_ONE_IN = 8;

const MOST_ITEMS = 24;
