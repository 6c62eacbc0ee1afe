import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Machine } from '../../world/machine.ts';
import { isInUseAt, isLoadedAt } from './expected-versions.ts';

/** Returns true if a version fits on the node's disk once superseded, unused versions are evicted. */
export function hasRoomFor(machine: Machine, id: string): boolean {
  const { node } = machine;
  const models = node.models!;
  const staying = [...models.held.keys()].filter(
    // A booting node can have read a version's chunks before its entry.
    (other) =>
      other !== id &&
      models.registry.entries.has(other) &&
      !isObsolete(models, other) &&
      !isFallback(machine, other, id),
  );
  return bytesOf(models, [id, ...staying]) <= node.config.modelDiskBytes;
}

export function bytesOf({ registry }: ModelHost, ids: readonly string[]): number {
  return ids.reduce((sum, id) => sum + (registry.entries.get(id)?.sizeBytes ?? 0), 0);
}

function isObsolete({ registry, held, currents, passing, kept, removal }: ModelHost, id: string): boolean {
  const { name, version } = registry.entries.get(id)!;
  const pointer = registry.channels.get(name);
  const pointed = registry.entries.get(pointer?.id ?? '');
  if (pointed === undefined) return false;
  // A newer version with complete pages may have been uploaded by its publisher, so it stays.
  const lists = held.get(id)!.pages.filter((page) => page !== null);
  if (version > pointed.version && lists.length > 0 && lists.every(({ have }) => !have.includes(false)))
    return false;
  const current = currents.get(name);
  const isNeeded = [pointer!.id, pointer!.previous, current?.id, current?.previous, removal?.id].includes(id);
  return !isNeeded && !passing.has(id) && !kept.has(id);
}

/** Returns true if a copy must give way to the release `wanted`, because an accepted version of its model is serving. */
function isFallback(machine: Machine, id: string, wanted: string): boolean {
  const { registry, currents, passing, kept, removal } = machine.node.models!;
  const { name } = registry.entries.get(id)!;
  const current = currents.get(name);
  const pointer = registry.channels.get(name);
  if (current === undefined || current.isTrial || current.id === id || pointer?.id !== wanted) return false;
  if (passing.has(id) || kept.has(id) || removal?.id === id || isInUseAt(machine, id)) return false;
  return isLoadedAt(machine, current.id) && (id === current.previous || id === pointer.previous);
}
