import type { Peer } from '../../core/kernel/peers.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { BEAT, MANIFEST, type Announcement } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** An epoch higher than any that an honest node uses. */
const LATE_EPOCH = 2 ** 40;

/**
 * A node that impersonates a neighbour. It sends heartbeats in the neighbour's name, which fail the signature check,
 * and announces a manifest for the neighbour that it signed itself.
 */
export class Forger implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  private own: Announcement | null = null;

  onOutgoing(envelope: Envelope): boolean {
    if (envelope.kind === MANIFEST) this.own = envelope.body;
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (scene.neighbours.length === 0) return;
    const victim = scene.neighbours[scene.draw(scene.second, 0) % scene.neighbours.length];
    for (const to of scene.indexNodes) {
      if (this.own === null) continue;
      this.announce(scene, victim, to, this.own);
      const version = { epoch: LATE_EPOCH, version: 1 };
      this.say(scene, BEAT, victim, to, { version, load: NO_LOAD });
    }
  }

  private announce(scene: AdversaryContext, victim: Peer, to: Peer, own: Announcement): void {
    const manifest = { ...own.manifest, id: victim };
    const version = { epoch: LATE_EPOCH, version: 1 };
    const signature = scene.sign(scene.hashOf(manifest, version));
    this.say(scene, MANIFEST, scene.self, to, { manifest, version, signature, attestations: [] });
  }

  private say<K extends Kind>(
    scene: AdversaryContext,
    kind: K,
    from: Peer,
    to: Peer,
    body: BodyFor<K>,
  ): void {
    scene.send({ kind, from, to, origin: from, originBoot: 1, n: scene.second, attempt: 0, body });
    scene.touch();
  }
}

const NO_LOAD = {
  running: 0,
  queued: 0,
  slots: 0,
  room: 0,
  serviceUs: 0,
  freeMemoryBytes: 0,
  installedModels: [],
  loadedModels: [],
  draining: true,
};
