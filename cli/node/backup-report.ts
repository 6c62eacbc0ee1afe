/** Tells the operator what a backup restores, and what it does not. */
import { RECORDS_FILE, USAGE_FILE } from '../../live/devices/stored-format.ts';
import type { Condition } from '../../live/host/backup-format.ts';
import type { ArchivedPod, Assessment, PodState } from '../../live/host/backup-inventory.ts';
import type { Opened } from '../../live/host/restore.ts';
import { describeArchiveDate } from '../../live/host/restore-note.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** `backup` and `restore` name at most this many pods for each cause, except in a salvage. */
const MAX_NAMED = 5;
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  [RECORDS_FILE, 'pods, payments and votes may be missing'],
  [USAGE_FILE, 'bills may be incomplete'],
]);

export interface Occasion {
  readonly command: 'backup' | 'verify-backup' | 'restore';
  readonly hasKeyFile: boolean;
  readonly isSalvage?: boolean;
  /** Prints the lines that are not warnings or notes. */
  readonly say: (text: string) => void;
}

/** `dependent`: nothing was lost, but some pods need keys that the node did not have. */
export type Verdict = 'whole' | 'dependent' | 'incomplete';

/** Prints the state of the pods, and a warning for each kind of loss. */
export function reportAssessment(assessment: Assessment, occasion: Occasion): Verdict {
  const { pods, hosts, hasLostRecords, lostBlobs } = assessment;
  const { command, hasKeyFile, isSalvage = false, say } = occasion;
  const inState = (state: PodState): ArchivedPod[] => pods.filter((pod) => pod.state === state);
  const whole = inState('whole');
  const deleted = inState('deleted');
  const damaged = inState('damaged');
  const keyless = inState('no-key');
  const dependent = inState('key-elsewhere');
  const total = pods.length - deleted.length;
  const verb = command === 'restore' ? 'restored' : 'can be restored';
  if (total > 0) say(`${formatNumber(whole.length)} of ${counted(total, 'pod')} ${verb}.`);
  if (deleted.length > 0)
    say(
      `Not restored, because the operators erased them or their owners deleted them: ${counted(deleted.length, 'pod')}.`,
    );

  const place = isSalvage ? 'in the backup' : "on the node's disk";
  const prospect =
    hosts > 1
      ? 'A restored node can get such a pod only from another host that still has it.'
      : 'The node knows no other pod host that could supply such a pod.';
  const warn = (lost: readonly ArchivedPod[], noun: string, cause: string, remedy: string): void => {
    if (lost.length === 0) return;
    printError(`warning: ${counted(lost.length, noun)} cannot be restored: ${cause}. ${prospect} ${remedy}`);
    const named = command === 'verify-backup' || isSalvage ? lost : lost.slice(0, MAX_NAMED);
    if (!hasKeyFile && lost === keyless) return;
    for (const pod of named) printError(`  ${nameOf(pod)}`);
    if (named.length < lost.length)
      printError(
        `  and ${formatNumber(lost.length - named.length)} more, which \`node verify-backup\` lists`,
      );
  };
  warn(keyless, 'encrypted pod', ...explainMissingKeys(occasion));
  warn(
    dependent,
    'encrypted pod',
    'the node did not have the key either',
    'This is normal below the trust level verified. Make sure that a host with the key is backed up.',
  );
  warn(
    damaged,
    'pod',
    `data was missing or damaged ${place}`,
    'Keep the earlier backups, which may have it.',
  );
  warn(
    inState('no-record'),
    'pod',
    'no record lists the data',
    'Keep the earlier backups, which may have it.',
  );
  if (hasLostRecords && !isSalvage)
    printError(
      "warning: the node's record log was damaged, so the backup may lack pods, payments and revocations. Use an earlier backup, or restore this one with --salvage.",
    );
  if (lostBlobs > 0)
    printError(
      `warning: ${counted(lostBlobs, 'data file')} of published models cannot be restored: missing or damaged ${place}. Publish the models again if no other node has them.`,
    );
  if (hasLostRecords || lostBlobs > 0 || whole.length + dependent.length < total) return 'incomplete';
  return dependent.length > 0 ? 'dependent' : 'whole';
}

export function reportKeyFile(condition: Condition): void {
  if (condition === 'repaired')
    printError(
      'warning: the key file is damaged, but nothing in it was lost. The next backup rewrites it. Check its disk.',
    );
  if (condition === 'salvaged')
    printError(
      'warning: parts of the key file are lost. They may include deletions, so an unencrypted pod that was deleted after the backup may return.',
    );
}

/** Reports damage to the archive itself, and lists the lost files other than the data of pods and models. */
export function reportDamage({ condition, lostFiles, summary, hasLostRecords, isSalvage }: Opened): void {
  if (condition === 'repaired')
    printError(
      'warning: the backup is damaged, but nothing in it was lost. Check its disk, and make a new backup.',
    );
  if (isSalvage && hasLostRecords && !lostFiles.some(({ name }) => name === RECORDS_FILE))
    printError(`warning: the node had lost records before the backup: ${CONSEQUENCES.get(RECORDS_FILE)}.`);
  if (condition !== 'salvaged') return;
  printError('warning: parts of the backup are damaged or missing, and were skipped.');
  for (const { name, isPartial } of lostFiles)
    printError(
      `  ${name} is ${isPartial ? 'partly ' : ''}lost: ${CONSEQUENCES.get(name) ?? 'copy it from another backup of this node'}`,
    );
  if (summary?.files === undefined)
    printError('  This backup has no list of its files, so others may be lost too.');
}

/** Explains what happens when the restored node starts. */
export function reportAccess({ hosts, summary }: Opened, isVoided: boolean): void {
  if (hosts > 1) printLine('The node asks the other pod hosts for later deletions before it serves any pod.');
  const cause =
    hosts === 1
      ? 'it lists no other pod host, so unless one was added since,'
      : 'unless another node still has them,';
  printError(
    `warning: the backup is from ${describeArchiveDate(summary?.createdMs)}, and ${cause} later files are lost. Tell the members.`,
  );
  if (isVoided)
    printLine('Earlier grants and API keys are void. Owners can read their pods, and must share them again.');
  const voiding = isVoided ? '' : 'voids earlier grants and API keys, and ';
  printLine(
    `Start the cluster's other nodes first, if it has any. If none can complete its records, this node ${voiding}serves no members until every operator has run a command, such as \`watershed ledger accounts\`. That resubmits the decisions and ledger entries in their key folders.`,
  );
}

function explainMissingKeys({ command, hasKeyFile, isSalvage }: Occasion): [cause: string, remedy: string] {
  if (command === 'backup')
    return [
      'neither the node nor the key file has the key',
      'If you have an earlier key file, give it with --pod-keys.',
    ];
  const again = command === 'restore' ? 'Restore again into another folder' : 'Verify again';
  return hasKeyFile
    ? [
        'the key file lacks the key',
        `${again} with ${isSalvage ? 'an intact copy of ' : ''}the newest key file.`,
      ]
    : ['no key file was found', `${again} with --pod-keys FILE, if you have one.`];
}

function nameOf({ pod, name }: ArchivedPod): string {
  return name === null
    ? `pod ${pod.slice(0, 12)}`
    : `pod ${name.number} of the owner ${name.owner.slice(0, 12)}`;
}
