import { hashDocument } from '../kernel/document-codec.ts';
import type { Pure } from '../kernel/peers.ts';
import { record } from '../kernel/shape.ts';
import { manifestShape, manifestVersionShape, type Manifest, type ManifestVersion } from './manifest.ts';

const signedShape = record({ manifest: manifestShape, version: manifestVersionShape });

/** Returns the manifest hash that a node signs and an index node verifies (R4-3). */
export function hashManifest(
  { pure }: { readonly pure: Pure },
  manifest: Manifest,
  version: ManifestVersion,
): string {
  return hashDocument(pure, signedShape, { manifest, version });
}
