import { SECOND_US } from '../../core/kernel/time.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { MANIFEST } from '../../core/schema/kinds.ts';
import { announceAs } from './manifest-liar.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** A node that sends two manifests with the same version to different index nodes, or both to the only index node (R4-3). */
export class Equivocator implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  private readonly sent = new Envelope();

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind !== MANIFEST) return true;
    copyEnvelope(envelope, this.sent);
    if (scene.indexNodes.indexOf(envelope.to) % 2 === 1) alterManifest(envelope, scene);
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (this.sent.kind !== MANIFEST || scene.indexNodes.length > 1) return;
    const other = copyEnvelope(this.sent, new Envelope());
    alterManifest(other, scene);
    scene.send(other);
  }
}

function alterManifest(envelope: Envelope, scene: AdversaryContext): void {
  const unknown = [{ field: 'motto', json: '"two faces"' }];
  announceAs(envelope, scene, (manifest) => ({ ...manifest, unknown }));
}
