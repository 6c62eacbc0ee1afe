import { writeDocument } from '../kernel/document-codec.ts';
import type { Ids } from '../kernel/peers.ts';
import { recordOf, type DiskWrite } from '../schema/disk-records.ts';
import { MARK_KEY, NOTHING_SAVED, savedShape } from './state.ts';

/** Returns the write with which a driver tells a stopped node that its records may be outdated. */
export function markWriteOf(ids: Ids): DiskWrite {
  const document = writeDocument(ids, savedShape, {
    ...NOTHING_SAVED,
    mark: { wallUs: 0, firstTerm: 0, resubmitted: [] },
  });
  return { key: `rollback/${MARK_KEY}`, record: recordOf({ feature: { feature: 'rollback', document } }) };
}
