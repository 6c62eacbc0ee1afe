import { store } from '../base/device-calls.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { MAX_DISK_WRITES, recordOf, type DiskRecord, type DiskWrite } from '../schema/disk-records.ts';
import type { Node, Step } from './node.ts';
import { flag, integer, list, peer, record, type Of } from '../kernel/shape.ts';
import type { IndexNode } from './index-node.ts';
import { createStandingLog, type StandingLog } from '../trust/standing-log.ts';
import { conductKey, evidenceKey, MAX_CONDUCT_PAGE, MAX_CONDUCT_PAGES } from '../schema/index-records.ts';

/**
 * The state of an index node's disk writes.
 *
 * Proofs of equivocation are saved immediately, because a crash would otherwise lift the quarantine (R4-3). The
 * observed uptime (conduct) of vouched-for nodes is saved periodically, because it takes days to measure (R8.1-3).
 */
export const persistenceShape = record({
  /** The nodes whose evidence has changed since the last write (`unsaved`) or is being written now (`flying`). */
  unsaved: list(peer, 65_536),
  flying: list(peer, MAX_DISK_WRITES),
  /** The sequence number of the pending STORE, or 0 if there is none. */
  storing: integer,
  isOfConduct: flag,
  nextConductUs: integer,
});
export type IndexPersistence = Of<typeof persistenceShape>;

export function createPersistence(): IndexPersistence {
  return { unsaved: [], flying: [], storing: 0, isOfConduct: false, nextConductUs: 0 };
}

/** Restores one record from disk. Uptime records older than `conductKeptUs` are ignored. */
export function restoreIndexNode(node: Node, index: IndexNode, now: Now, stored: DiskRecord): void {
  const { maxEvidence, conductKeptUs } = node.config.parameters;
  if (stored.evidence !== null && index.evidence.size < maxEvidence)
    index.evidence.set(stored.evidence.first.manifest.id, stored.evidence as never);
  if (stored.conduct === null || now.wallUs - stored.conduct.atWallUs > conductKeptUs) return;
  index.trustLog ??= createStandingLog(now.monoUs);
  for (const { subject, observedUs, awayUs } of stored.conduct.subjects)
    index.trustLog.conduct.set(subject, { observedUs, awayUs });
}

/** Marks the evidence against a node as added or removed, so that the next write includes it. */
export function evidenceChanged(index: IndexNode, culprit: Peer): void {
  if (!index.keepsakes.unsaved.includes(culprit)) index.keepsakes.unsaved.push(culprit);
}

/** Saves pending changes, with at most one STORE in flight. A failed write is retried at the next sweep. */
export function saveIndexState(step: Step, index: IndexNode): void {
  const { keepsakes: storedEvidence, trustLog } = index;
  saveEvidence(step, index);
  const isDue =
    trustLog !== null && trustLog.conduct.size > 0 && step.now.monoUs >= storedEvidence.nextConductUs;
  if (isDue && storedEvidence.storing === 0)
    save(step, storedEvidence, conductWrites(step.node, trustLog, step.now), true);
}

export function saveEvidence(step: Step, index: IndexNode): void {
  const { keepsakes: storedEvidence } = index;
  if (storedEvidence.storing !== 0 || storedEvidence.unsaved.length === 0) return;
  storedEvidence.flying = storedEvidence.unsaved.slice(0, MAX_DISK_WRITES);
  storedEvidence.unsaved = storedEvidence.unsaved.slice(MAX_DISK_WRITES);
  const idOf = (one: Peer): string => step.node.pure.idOf(one);
  const writes = storedEvidence.flying.map((culprit): DiskWrite => {
    const evidence = index.evidence.get(culprit) ?? null;
    return { key: evidenceKey(idOf, culprit), record: evidence === null ? null : recordOf({ evidence }) };
  });
  save(step, storedEvidence, writes, false);
}

/** Returns the writes for all uptime pages as one batch, which also deletes unused pages. */
function conductWrites(node: Node, { conduct }: StandingLog, now: Now): DiskWrite[] {
  const subjects = [...conduct.keys()].sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
  return Array.from({ length: MAX_CONDUCT_PAGES }, (_, page) => {
    const some = subjects.slice(page * MAX_CONDUCT_PAGE, (page + 1) * MAX_CONDUCT_PAGE);
    if (some.length === 0) return { key: conductKey(page), record: null };
    const conductRecords = some.map((subject) => ({ subject, ...conduct.get(subject)! }));
    return {
      key: conductKey(page),
      record: recordOf({ conduct: { atWallUs: now.wallUs, subjects: conductRecords } }),
    };
  });
}

function save(
  step: Step,
  persistence: IndexPersistence,
  writes: readonly DiskWrite[],
  isOfConduct: boolean,
): void {
  persistence.storing = store(step, 'directory', writes);
  persistence.isOfConduct = isOfConduct;
}

export function onIndexStateStored(step: Step, _n: number, condition: number): void {
  const { node, now } = step;
  const { keepsakes: storedEvidence } = node.index!;
  storedEvidence.storing = 0;
  if (condition !== DISK_FINE) {
    const again = storedEvidence.flying.filter((one) => !storedEvidence.unsaved.includes(one));
    storedEvidence.unsaved = [...again, ...storedEvidence.unsaved];
  } else if (storedEvidence.isOfConduct)
    storedEvidence.nextConductUs = now.monoUs + node.config.parameters.conductSaveUs;
  storedEvidence.flying = [];
  if (condition === DISK_FINE) saveEvidence(step, node.index!);
}
