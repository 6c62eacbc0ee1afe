import type { Manifest } from '../../core/schema/manifest.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { BEAT, type Beat } from '../../core/schema/kinds.ts';
import { VERIFIED } from '../../core/trust/attestation.ts';
import { announceAs } from './manifest-liar.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

const HALF_PPM = 500_000;

/** A compute node that advertises every model, unlimited memory, the highest trust level and no load. */
export class CapabilityLiar implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    // If the adversary's `share` is below 50%, its lie is detectable: it lists every model but only 1 byte of memory.
    const isCareless = scene.sharePpm < HALF_PPM;
    announceAs(envelope, scene, (manifest): Manifest => ({
      ...manifest,
      claimedTrust: VERIFIED,
      compute: {
        gpuMemoryBytes: isCareless ? 1 : 1e15,
        supportedModels: [...scene.models],
      },
    }));
    if (envelope.kind !== BEAT) return true;
    const { version, load } = envelope.body;
    const models = [...scene.models];
    const idle = { running: 0, queued: 0, room: 1_000, slots: 1_000, serviceUs: 1, draining: false };
    const body: Beat = { version, load: { ...load, ...idle, installedModels: models, loadedModels: models } };
    envelope.body = body;
    scene.touch();
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(): void {}
}
