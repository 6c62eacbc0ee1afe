import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Machine } from '../../world/machine.ts';

/** Returns true if a version fits on the node's disk once superseded, unused versions are evicted. */
export function hasRoomFor({ node }: Machine, id: string): boolean {
  const models = node.models!;
  const staying = [...models.held.keys()].filter((other) => other !== id && !isObsolete(models, other));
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
