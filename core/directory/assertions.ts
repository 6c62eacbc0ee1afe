import { check } from '../kernel/check.ts';
import type { Directory } from './directory.ts';

/** Recomputes a directory's indexes. Every entry must have been refreshed after `oldestUs`. */
export function assertDirectory(directory: Directory, oldestUs: number): void {
  const slots = directory.slots();
  const offers = new Map<string, number>();
  let bridges = 0;
  for (const slot of slots) {
    check?.(
      'counts-true',
      directory.slotOf(directory.peerAt(slot)) === slot,
      'a listed node cannot be found',
    );
    check?.('counts-true', directory.heardAt(slot) >= oldestUs, 'a node is listed after its timeout');
    if (directory.isQuarantinedAt(slot)) continue;
    const { types, compute } = directory.at(slot).manifest;
    if (types.includes('bridge')) bridges++;
    if (compute === null || !types.includes('compute')) continue;
    for (const model of directory.loadAt(slot)?.installedModels ?? [])
      offers.set(model, (offers.get(model) ?? 0) + 1);
  }
  check?.('counts-true', directory.size === slots.length, 'the size of the directory is wrong');
  check?.('counts-true', directory.bridgeSlots().size === bridges, 'the index of bridges is wrong');
  check?.('counts-true', directory.modelsOffered().length === offers.size, 'the list of models is wrong');
  for (const [model, count] of offers)
    check?.('counts-true', directory.offeringOf(model).size === count, 'the index of a model is wrong');
}
