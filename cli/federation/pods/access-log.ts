/** `watershed pod log`: who else has used a pod. What hosts tell of it is kept here from then on, and no longer there. */
import { AUTHORISATIONS } from '../../../core/schema/authorisations.ts';
import type { Receipt } from '../../../core/schema/pod-records.ts';
import type { PodLog } from '../../../live/client/pod-log.ts';
import { GatewayRefused, type PodDescription, type PodOwner } from '../../../live/client/pod-owner.ts';
import { counted, quoted } from '../../terminal/lines.ts';

export async function showLog(owner: PodOwner, log: PodLog, number: number): Promise<number> {
  let told: PodDescription;
  try {
    told = await owner.look(number);
  } catch (error) {
    const kept = log.read(number);
    if (!(error instanceof GatewayRefused) || kept.length === 0) throw error;
    tell(owner, kept);
    console.error(`${quoted(error.message)}: these are the uses that are known at this device`);
    return 0;
  }
  const uses = log.keep(number, told.receipts);
  tell(owner, uses);
  const elsewhere = log.countElsewhere(number, told);
  if (elsewhere > 0)
    console.log(`${counted(elsewhere, 'earlier use')} in the log of another device of yours`);
  if (uses.length + elsewhere === 0) console.log('nobody else has read it');
  await takeOver(owner, number, told);
  return 0;
}

function tell(owner: PodOwner, uses: readonly Receipt[]): void {
  for (const { reader, authorisation, purpose, wallUs } of uses)
    console.log(
      `${dateOf(wallUs)}  ${owner.ids.idOf(reader)}  ${AUTHORISATIONS[authorisation]}  ${quoted(purpose)}`,
    );
}

async function takeOver(owner: PodOwner, number: number, told: PodDescription): Promise<void> {
  try {
    await owner.takeOver(number, told);
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    console.error(
      `Hosts still hold these uses, too: ${quoted(error.message)}. The next \`log\` tries again.`,
    );
  }
}

export function dateOf(wallUs: number): string {
  return new Date(wallUs / 1_000).toISOString().slice(0, 19).replace('T', ' ');
}
