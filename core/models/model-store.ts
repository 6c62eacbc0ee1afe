import { store } from '../base/device-calls.ts';
import { MAX_DISK_WRITES, recordOf, type DiskWrite } from '../schema/disk-records.ts';
import type { Step } from './node.ts';
import type { ModelRecord } from '../schema/model-record.ts';

/** Writes or deletes model records, in several STOREs if needed. Returns the sequence number of the last one. */
export function storeModels(
  step: Step,
  records: readonly { readonly key: string; readonly record: ModelRecord | null }[],
): number {
  let n = 0;
  for (let from = 0; from < records.length; from += MAX_DISK_WRITES) {
    const writes: DiskWrite[] = records
      .slice(from, from + MAX_DISK_WRITES)
      .map(({ key, record }) => ({ key, record: record === null ? null : recordOf({ model: record }) }));
    n = store(step, 'models', writes);
  }
  return n;
}
