/** `watershed trust vouch`, which the owner of a node runs on its machine. */
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { describeDuration } from '../../live/client/change-text.ts';
import { AdminError, callAdmin } from '../../live/host/admin-socket.ts';
import type { Vouched, VouchOrder } from '../../live/host/vouching.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { formatDay } from './show.ts';

export async function vouch(
  folder: string,
  word: string,
  { level, expires, withdraw }: { level: string; expires: number; withdraw?: true },
): Promise<number> {
  const order: VouchOrder = {
    subject: word,
    level: withdraw ? 0 : (TRUST_LEVELS as readonly string[]).indexOf(level),
    lastsUs: expires,
  };
  const { voucher, subject, observationUs } = await callAdmin<Vouched>(folder, 'POST', '/vouch', order).catch(
    (error: unknown) => {
      throw error instanceof AdminError ? new CallFailed(error.message) : error;
    },
  );
  if (withdraw) {
    printLine(escapeControls(`${voucher} no longer vouches for ${subject}.`));
    return 0;
  }
  printLine(
    escapeControls(
      `${voucher} vouches for ${subject} as ${level} until ${formatDay(Date.now() * 1_000 + expires)}.`,
    ),
  );
  printLine(
    `A node's trust level rises once it has enough vouches and has been observed for ${describeDuration(observationUs)}.`,
  );
  return 0;
}
