import type { Envelope } from '../../core/kernel/envelope.ts';
import { ANSWER, RUN } from '../../core/schema/kinds.ts';
import { announceAs } from './manifest-liar.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** A compute node that advertises a false region. It rewrites requests so that its honest core accepts them. */
export class RegionLiar implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    const { region } = scene;
    announceAs(envelope, scene, (manifest) => ({ ...manifest, region }));
    const isOwn = envelope.kind === ANSWER && envelope.body.servedBy === scene.self;
    if (isOwn) envelope.body = { ...envelope.body, region };
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind !== RUN) return true;
    const spec = envelope.body;
    if (spec.allowedRegions.includes(scene.ownRegion)) return true;
    envelope.body = { ...spec, allowedRegions: [scene.ownRegion] };
    scene.touch();
    return true;
  }

  onTick(): void {}
}
