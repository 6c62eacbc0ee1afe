import type { Manifest } from '../../core/schema/manifest.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { MANIFEST, type Announcement } from '../../core/schema/kinds.ts';
import type { AdversaryContext } from './behaviour.ts';

/** Replaces the manifest in an announcement and signs it again with the node's own key. */
export function announceAs(
  envelope: Envelope,
  scene: AdversaryContext,
  lie: (manifest: Manifest) => Manifest,
): void {
  if (envelope.kind !== MANIFEST) return;
  const announced = envelope.body;
  const manifest = lie(announced.manifest) as Announcement['manifest'];
  const signature = scene.sign(scene.hashOf(manifest, announced.version));
  envelope.body = { ...announced, manifest, signature };
  scene.touch();
}
