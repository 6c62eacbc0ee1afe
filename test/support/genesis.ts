import type { Genesis } from '../../core/schema/admission-documents.ts';
import type { TestPeers } from './test-peers.ts';
import type { NodeSpec } from './rig.ts';

/** The wall clock at the start, µs. */
export const WALL_START_US = 2 ** 40;

/** Returns the genesis record of a node's cluster. Its threshold requires every operator's signature. */
export function genesisOf(
  cast: TestPeers,
  { cluster, region, operators = 1 }: Pick<NodeSpec, 'cluster' | 'region' | 'operators'>,
): Genesis {
  const keys = Array.from({ length: operators }, (_, i) => cast.peer(`operator ${i + 1} of ${cluster}`));
  return { cluster, region, operators: keys, threshold: operators };
}
