import { hasType, type Manifest } from './manifest.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Returns the reason why a manifest is invalid, or null (R4-2). Negative sizes cannot be encoded, so they need no check. */
export function findError(manifest: Manifest): Reason | null {
  if (hasType(manifest, 'pod-host') && manifest.podStorage === null)
    return because('manifest-without-storage');
  if (hasType(manifest, 'compute') && manifest.compute === null) return because('manifest-without-compute');
  if (manifest.region === '') return because('manifest-without-region');
  if (manifest.cluster === '') return because('manifest-without-cluster');
  if (manifest.types.length === 0) return because('manifest-without-type');
  return null;
}
