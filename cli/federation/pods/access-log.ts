/** `watershed pod log`: prints other users' reads of a pod, and copies those records to this device. */
import { formatTime } from '../../../live/client/times.ts';
import { AUTHORISATIONS } from '../../../core/schema/authorisations.ts';
import type { Receipt } from '../../../core/schema/pod-records.ts';
import { HALF_RECEIPT_LIMIT, type PodLog } from '../../../live/client/pod-log.ts';
import { GatewayRefused, type PodDescription, type PodOwner } from '../../../live/client/pod-owner.ts';
import { escapeControls } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import { isoTime, printJson } from '../../terminal/json.ts';
import { counted } from '../../../formats/quantity-text.ts';

export async function showLog(owner: PodOwner, log: PodLog, number: number, json = false): Promise<number> {
  let description: PodDescription;
  try {
    description = await owner.look(number);
  } catch (error) {
    const kept = log.read(number);
    if (!(error instanceof GatewayRefused) || kept.length === 0) throw error;
    if (json) printJson({ isComplete: false, reads: readsToJson(owner, kept), onOtherDevices: null });
    else printReads(owner, kept);
    console.error(`${escapeControls(error.message)}; showing only the reads recorded on this device`);
    return error.code === 'UNREACHABLE' ? EXIT_TEMPORARY_FAILURE : 0;
  }
  const uses = log.keep(number, description.receipts);
  const elsewhere = log.countElsewhere(number, description);
  if (json)
    printJson({ isComplete: elsewhere === 0, reads: readsToJson(owner, uses), onOtherDevices: elsewhere });
  else {
    printReads(owner, uses);
    if (elsewhere > 0)
      console.log(`${counted(elsewhere, 'earlier read')} in the log on another of your devices`);
    if (uses.length + elsewhere === 0) console.log('nobody else has read it');
  }
  if (description.receipts.length >= HALF_RECEIPT_LIMIT) await log.makeRoom(number);
  return 0;
}

function readsToJson(owner: PodOwner, uses: readonly Receipt[]): object[] {
  return uses.map(({ reader, authorisation, purpose, wallUs }) => ({
    time: isoTime(wallUs),
    reader: owner.ids.idOf(reader),
    authorisation: AUTHORISATIONS[authorisation],
    purpose,
  }));
}

function printReads(owner: PodOwner, uses: readonly Receipt[]): void {
  for (const { reader, authorisation, purpose, wallUs } of uses)
    console.log(
      `${dateOf(wallUs)}  ${owner.ids.idOf(reader)}  ${AUTHORISATIONS[authorisation]}  ${escapeControls(purpose)}`,
    );
}

/** Formats a time with its zone, and with its date even if it is today. */
export function dateOf(wallUs: number): string {
  return formatTime(wallUs, 0);
}
