/** Tells the operator what a backup restores, and what it does not. */
import type { ArchivedPod, Assessment, PodState } from '../../live/host/backup-inventory.ts';
import { counted, formatNumber, printError, printNote } from '../terminal/lines.ts';

/** `backup` and `restore` name at most this many pods for each cause. */
const MAX_NAMED = 5;

export interface Occasion {
  readonly command: 'backup' | 'verify-backup' | 'restore';
  readonly hasKeyFile: boolean;
  /** Prints the lines that are not warnings or notes. */
  readonly say: (text: string) => void;
}

/** `dependent`: nothing was lost, but some pods need keys that the node did not have. */
export type Verdict = 'whole' | 'dependent' | 'incomplete';

/** Prints the state of the pods, and a warning for each kind of loss. */
export function reportAssessment(assessment: Assessment, occasion: Occasion): Verdict {
  const { pods, hosts, lostRecords, lostBlobs } = assessment;
  const { command, hasKeyFile, say } = occasion;
  const inState = (state: PodState): ArchivedPod[] => pods.filter((pod) => pod.state === state);
  const [whole, deleted, damaged] = [inState('whole'), inState('deleted'), inState('damaged')];
  const [keyless, dependent] = [inState('no-key'), inState('key-elsewhere')];
  const total = pods.length - deleted.length;
  const verb = command === 'restore' ? 'restored' : 'can be restored';
  if (total > 0) say(`${formatNumber(whole.length)} of ${counted(total, 'pod')} ${verb}.`);
  if (deleted.length > 0)
    say(`Not restored, because their owners deleted them: ${counted(deleted.length, 'pod')}.`);

  const prospect =
    hosts > 1
      ? 'A restored node can get such a pod only from another host that still has it.'
      : 'The node knows no other pod host that could supply such a pod.';
  const warn = (lost: readonly ArchivedPod[], noun: string, cause: string, remedy: string): void => {
    if (lost.length === 0) return;
    printError(`warning: ${counted(lost.length, noun)} cannot be restored: ${cause}. ${prospect} ${remedy}`);
    const named = command === 'verify-backup' ? lost : lost.slice(0, MAX_NAMED);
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
    "data was missing or damaged on the node's disk",
    'Keep the earlier backups, which may have it.',
  );
  if (lostRecords > 0)
    printError(
      `warning: the node's record log was damaged, so ${counted(lostRecords, 'record')} cannot be restored. These may include pods. Keep the earlier backups.`,
    );
  if (lostBlobs > 0)
    printError(
      `warning: ${counted(lostBlobs, 'data file')} of published models cannot be restored: missing or damaged on the node's disk. Publish the models again if no other node has them.`,
    );
  if (command === 'backup' && !hasKeyFile && hosts > 0 && keyless.length === 0)
    printNote('no pod keys were saved. Add --pod-keys FILE before this node stores encrypted pods.');
  if (keyless.length + damaged.length + lostRecords + lostBlobs > 0) return 'incomplete';
  return dependent.length > 0 ? 'dependent' : 'whole';
}

function explainMissingKeys({ command, hasKeyFile }: Occasion): [cause: string, remedy: string] {
  if (command === 'backup')
    return hasKeyFile
      ? ['neither the node nor the key file has the key', 'If you have an earlier key file, give that one.']
      : ['no pod keys were saved', 'Repeat the backup with --pod-keys FILE.'];
  const again = command === 'restore' ? 'Restore again into an empty folder' : 'Verify again';
  return hasKeyFile
    ? ['the key file lacks the key', `${again} with the newest key file.`]
    : ['no key file was given', `${again} with --pod-keys FILE, if you have one.`];
}

function nameOf({ pod, name }: ArchivedPod): string {
  return name === null
    ? `pod ${pod.slice(0, 12)}`
    : `pod ${name.number} of the owner ${name.owner.slice(0, 12)}`;
}
