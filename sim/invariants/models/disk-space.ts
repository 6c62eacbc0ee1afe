import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Machine } from '../../world/machine.ts';

/** Whether the disk of a node has room for a version, once those have made way that their publisher has left behind and nobody needs. */
export function hasRoomFor({ node }: Machine, id: string): boolean {
  const models = node.models!;
  const staying = [...models.held.keys()].filter((other) => other !== id && !isLeftBehind(models, other));
  return bytesOf(models, [id, ...staying]) <= node.config.modelDiskBytes;
}

export function bytesOf({ registry }: ModelHost, ids: readonly string[]): number {
  return ids.reduce((sum, id) => sum + (registry.entries.get(id)?.sizeBytes ?? 0), 0);
}

function isLeftBehind({ registry, held, currents, passing, kept, removal }: ModelHost, id: string): boolean {
  const { name, version } = registry.entries.get(id)!;
  const pointer = registry.channels.get(name);
  const pointed = registry.entries.get(pointer?.id ?? '');
  if (pointed === undefined) return false;
  // Whole lists of a later one may have been brought by its publisher.
  const lists = held.get(id)!.pages.filter((page) => page !== null);
  if (version > pointed.version && lists.length > 0 && lists.every(({ have }) => !have.includes(false)))
    return false;
  const current = currents.get(name);
  const isNeeded = [pointer!.id, pointer!.previous, current?.id, current?.previous, removal?.id].includes(id);
  return !isNeeded && !passing.has(id) && !kept.has(id);
}
