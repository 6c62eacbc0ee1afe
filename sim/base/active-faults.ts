import type { Machine } from '../world/machine.ts';
import type { ResolvedNodeFault } from '../scenario/faults/resolved-node-faults.ts';
import type { ArmedFault } from '../faults/fault-handler.ts';

type Of<K> = ArmedFault<Extract<ResolvedNodeFault, { readonly kind: K }>>;

/** Returns the active faults of one kind on a machine, oldest first. */
export function activeFaults<K extends ResolvedNodeFault['kind']>(
  machine: Machine,
  kind: K,
): readonly Of<K>[] {
  if (!machine.isHarmed) return NONE as readonly Of<K>[];
  return machine.faults.filter(
    ({ fault }) => fault.kind === kind,
  ) as readonly ArmedFault[] as readonly Of<K>[];
}

const NONE: readonly ArmedFault[] = [];
