/** Finds damage and loss in a node's folder, without changing it. */
import { join } from 'node:path';
import { LiveIds } from '../base/identity.ts';
import { describeLoss, LOG_PARTS, lossOf, readLoss, type Loss, type LossReport } from './loss.ts';
import { RecordLog } from './record-log.ts';
import { findDamagedFiles } from './spare-files.ts';
import { RECORDS_FILE } from './stored-format.ts';
import { UsageRepair } from './usage-repair.ts';

/** Returns the remembered loss, and the damage that the next start would find. It writes nothing. */
export function inspectFolder(folder: string, maxUsagePages = Infinity): Loss {
  const { loss: ofLog } = new RecordLog(join(folder, RECORDS_FILE), new LiveIds([]));
  const ofUsage = new UsageRepair(folder).findDamage(maxUsagePages);
  return { ...readLoss(folder), ...(ofLog && lossOf(LOG_PARTS, ofLog)), ...(ofUsage && { usage: ofUsage }) };
}

/** Describes all damage and unaccounted loss in a folder, apart from pods' chunks and keys. The node may be running. */
export function findLosses(folder: string, maxUsagePages = Infinity): LossReport[] {
  const files = findDamagedFiles(folder).map((name) => ({
    message: `${name} is damaged or missing.`,
    remedy: 'Start the node, which restores the file from its spare copy.',
  }));
  return [...files, ...describeLoss(folder, inspectFolder(folder, maxUsagePages))];
}
