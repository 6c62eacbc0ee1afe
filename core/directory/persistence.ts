import { store } from '../base/device-calls.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { MAX_DISK_WRITES, recordOf, type DiskRecord, type DiskWrite } from '../schema/disk-records.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { Node } from './node.ts';
import { flag, integer, list, peer, record, type Of } from '../kernel/shape.ts';
import type { IndexNode } from './index-node.ts';
import { createStandingLog, type StandingLog } from '../trust/standing-log.ts';
import { conductKey, evidenceKey, MAX_CONDUCT_PAGE, MAX_CONDUCT_PAGES } from '../schema/index-records.ts';

/**
 * What an index node keeps on disk: proofs of equivocation at once (R4-3), since the culprit would be listed again
 * after a crash; and from time to time how nodes behaved that somebody vouches for (R8.1-3), since that takes days to
 * observe.
 */
export const keepsakesShape = record({
  /** Whose evidence has come or gone since it was last on disk; and of whom it is being written. */
  unsaved: list(peer, 65_536),
  flying: list(peer, MAX_DISK_WRITES),
  /** The STORE under way, 0: none; and whether it holds conduct. */
  storing: integer,
  isOfConduct: flag,
  nextConductUs: integer,
});
export type Keepsakes = Of<typeof keepsakesShape>;

export function createKeepsakes(): Keepsakes {
  return { unsaved: [], flying: [], storing: 0, isOfConduct: false, nextConductUs: 0 };
}

/** Takes over what the disk has kept. What was observed too long ago says little of how a node does now. */
export function restoreIndexNode(node: Node, index: IndexNode, now: Now, stored: DiskRecord): void {
  const { maxEvidence, conductKeptUs } = node.config.parameters;
  if (stored.evidence !== null && index.evidence.size < maxEvidence)
    index.evidence.set(stored.evidence.first.manifest.id, stored.evidence as never);
  if (stored.conduct === null || now.wallUs - stored.conduct.atWallUs > conductKeptUs) return;
  index.book ??= createStandingLog(now.monoUs);
  for (const { subject, observedUs, awayUs } of stored.conduct.subjects)
    index.book.conduct.set(subject, { observedUs, awayUs });
}

/** Evidence has come, or has had to go. */
export function evidenceChanged(index: IndexNode, culprit: Peer): void {
  if (!index.keepsakes.unsaved.includes(culprit)) index.keepsakes.unsaved.push(culprit);
}

/** One STORE at a time; a disk that did not take it is asked again at the next sweep. */
export function saveKeepsakes(node: Node, index: IndexNode, now: Now, out: Outbox): void {
  const { keepsakes, book } = index;
  saveEvidence(node, index, out);
  const isDue = book !== null && book.conduct.size > 0 && now.monoUs >= keepsakes.nextConductUs;
  if (isDue && keepsakes.storing === 0) save(node, keepsakes, out, conductWrites(node, book, now), true);
}

export function saveEvidence(node: Node, index: IndexNode, out: Outbox): void {
  const { keepsakes } = index;
  if (keepsakes.storing !== 0 || keepsakes.unsaved.length === 0) return;
  keepsakes.flying = keepsakes.unsaved.slice(0, MAX_DISK_WRITES);
  keepsakes.unsaved = keepsakes.unsaved.slice(MAX_DISK_WRITES);
  const idOf = (one: Peer): string => node.pure.idOf(one);
  const writes = keepsakes.flying.map((culprit): DiskWrite => {
    const evidence = index.evidence.get(culprit) ?? null;
    return { key: evidenceKey(idOf, culprit), record: evidence === null ? null : recordOf({ evidence }) };
  });
  save(node, keepsakes, out, writes, false);
}

/** All pages in one batch: those that are not needed any more are removed with it. */
function conductWrites(node: Node, { conduct }: StandingLog, now: Now): DiskWrite[] {
  const subjects = [...conduct.keys()].sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
  return Array.from({ length: MAX_CONDUCT_PAGES }, (_, page) => {
    const some = subjects.slice(page * MAX_CONDUCT_PAGE, (page + 1) * MAX_CONDUCT_PAGE);
    if (some.length === 0) return { key: conductKey(page), record: null };
    const told = some.map((subject) => ({ subject, ...conduct.get(subject)! }));
    return { key: conductKey(page), record: recordOf({ conduct: { atWallUs: now.wallUs, subjects: told } }) };
  });
}

function save(
  node: Node,
  keepsakes: Keepsakes,
  out: Outbox,
  writes: readonly DiskWrite[],
  isOfConduct: boolean,
): void {
  keepsakes.storing = store(node, out, 'directory', writes);
  keepsakes.isOfConduct = isOfConduct;
}

/** The disk has answered. */
export function onKeepsakesStored(node: Node, now: Now, out: Outbox, _n: number, condition: number): void {
  const { keepsakes } = node.index!;
  keepsakes.storing = 0;
  if (condition !== DISK_FINE) {
    const again = keepsakes.flying.filter((one) => !keepsakes.unsaved.includes(one));
    keepsakes.unsaved = [...again, ...keepsakes.unsaved];
  } else if (keepsakes.isOfConduct)
    keepsakes.nextConductUs = now.monoUs + node.config.parameters.conductSaveUs;
  keepsakes.flying = [];
  if (condition === DISK_FINE) saveEvidence(node, node.index!, out);
}
