import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { withReserve } from '../../live/devices/reserve.ts';
import { assessSalvage, salvageFolder, type Salvage, type SalvagedPod } from '../../live/devices/salvage.ts';
import { BOOT_FILE, RECORDS_FILE, SPARE_FOLDER } from '../../live/devices/stored-format.ts';
import { printError, printLine, quoteForShell } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';
import { lockFolder } from '../../live/base/folder-lock.ts';

const POD_LOSSES: Readonly<Record<Exclude<SalvagedPod['state'], 'whole'>, string>> = {
  'no-replica': 'Lost, because no record lists their chunks',
  'no-policy': 'Unreadable until their owners send the policy again',
  'no-chunks': 'Damaged, because chunks are missing',
  'no-key': 'Unreadable, because a key is missing',
  'stray-chunks': 'Readable, but the latest version may be lost',
};

/** `watershed node salvage`. Returns the exit code. */
export async function salvage(folder: string, isConfirmed: boolean): Promise<number> {
  if (![BOOT_FILE, RECORDS_FILE, SPARE_FOLDER].some((name) => existsSync(join(folder, name)))) {
    printError(
      `${folder} has no records; give the folder of a node that has run, and check that its disk is mounted`,
    );
    return USAGE;
  }
  let release: (() => void) | undefined;
  try {
    release = withReserve(folder, () => lockFolder(folder));
    printSalvage(isConfirmed ? await salvageFolder(folder, printError) : assessSalvage(folder), isConfirmed);
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    printError(release === undefined && code === undefined ? `${message}; stop the node first` : message);
    return 1;
  } finally {
    release?.();
  }
  printLine(isConfirmed ? '\nStart the node:' : '\nNothing was changed. To go ahead:');
  const path = quoteForShell(folder);
  console.log(`  watershed node ${isConfirmed ? `start ${path}` : `salvage ${path} --yes`}`);
  return isConfirmed ? 0 : 1;
}

function printSalvage({ loss, records, pods, voidsAccess }: Salvage, isDone: boolean): void {
  const causes = [...new Set(Object.values(loss))];
  printLine(causes.length > 0 ? `Damage: ${causes.join('; ')}.` : 'No damaged records were found.');
  const whole = formatNumber(pods.filter(({ state }) => state === 'whole').length);
  printLine(`Intact: ${counted(records, 'record')}, and ${whole} of ${counted(pods.length, 'pod')}.`);
  for (const [state, heading] of Object.entries(POD_LOSSES)) {
    const affected = pods.filter((one) => one.state === state);
    if (affected.length > 0) printLine(`\n${heading} (${counted(affected.length, 'pod')}):`);
    for (const { pod, name } of affected)
      printLine(name === null ? `  pod id ${pod}` : `  pod ${name.number} of ${name.owner}`);
  }
  if (voidsAccess || 'usage' in loss) printLine('\nThese may be missing:');
  if ('usage' in loss) printLine('  - Usage records, so bills may be too low.');
  if (!voidsAccess) return;
  printLine("  - Payments, and changes to accounts, until the operators' key folders resubmit them.");
  printLine("  - Deletions and changes of policy, until the owners' clients resubmit them.");
  printLine('  - Votes, trust rulings and published models. Repeat those that are gone.');
  printLine('  - Revocations of grants and API keys.');
  printLine(`\nAll earlier grants and API keys ${isDone ? 'are now' : 'would become'} void.`);
  printLine('Owners can read their pods, but must share them again and create new keys.');
  printLine(
    'Unless another node has the lost records, the cluster then stays closed until every operator has run a command, such as `watershed ledger accounts`.',
  );
}
