import type { Receipt } from '../../core/schema/pod-records.ts';
import { collect } from '../base/byte-source.ts';
import { PodLog } from '../client/pod-log.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { packArchive } from '../portability/large-archive.ts';
import { exportPod } from '../portability/pod-migration.ts';
import { FOLDER } from './session.ts';

/** Returns the signed archive that `watershed pod export` would write. */
export async function packPod(
  owner: PodOwner,
  number: number,
  options: TransferOptions,
): Promise<Uint8Array> {
  const usesWith = (held: readonly Receipt[]): Receipt[] => new PodLog(FOLDER, owner).keep(number, held);
  const archive = await exportPod(owner, number, {
    ...options,
    form: 'turtle',
    nowMs: owner.nowMs(),
    usesWith,
  });
  return collect(await packArchive(archive, owner.identity, owner.ids));
}
