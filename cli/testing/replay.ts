import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isAlive } from '../../live/base/lock.ts';
import { listJournals, nameOfJournal, parseJournalName } from '../../live/devices/journal-ring.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { VERSION } from '../../core/node/version.ts';
import { JournalError, OtherVersionJournal, replayJournal } from '../../live/node/replay.ts';
import { printError, escapeControls, printLine } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { printJson } from '../terminal/json.ts';

/** Returns true if this is the newest journal of a running node, according to the `pid` file next to it. */
function isBeingWritten(path: string): boolean {
  const folder = dirname(path);
  if (basename(path) !== listJournals(folder).at(-1)) return false;
  try {
    return isAlive(Number(readFileSync(join(folder, 'pid'), 'utf8')));
  } catch {
    return false;
  }
}

/** Returns the name of the next journal part from the same boot, or null. */
function nextOf(path: string): string | null {
  const place = parseJournalName(basename(path));
  if (place === null) return null;
  const next = nameOfJournal({ ...place, part: place.part + 1 });
  return existsSync(join(dirname(path), next)) ? next : null;
}

function explainOtherVersion(version: string, detail: string): number {
  const writer = `Watershed ${escapeControls(version)}`;
  printLine(`cannot verify: ${writer} wrote this journal, but you are running Watershed ${VERSION}.`);
  printLine(detail);
  printLine(`Replay it with ${writer}.`);
  return EXIT_CODES.unknown;
}

/**
 * `watershed replay`. Returns 0 if the outputs match, 5 if they differ or the journal was altered, 2 if only the
 * version that wrote the journal can verify it, and 64 if the file is not a journal.
 */
export async function replayJournalFile(path: string, json = false): Promise<number> {
  try {
    const { name, version, inputs, outputs, isSealed, verdict, isInconclusive } = replayJournal(path);
    if (json) {
      const difference = verdict === 'equal' ? null : verdict;
      const result = difference === null ? 'pass' : isInconclusive ? 'unknown' : 'nondeterministic';
      printJson({ verdict: result, version, node: name, inputs, outputs, isSealed, difference });
      return EXIT_CODES[result];
    }
    if (verdict === 'equal') {
      const compared = `${inputs} inputs, ${outputs} outputs`;
      if (isSealed) {
        printLine(`equal: ${compared}`);
        const next = nextOf(path);
        printLine(
          next === null
            ? `${name} sealed the journal when it stopped`
            : `${name} sealed this part, and continued in ${next}`,
        );
      } else {
        printLine(`equal up to entry ${inputs}, where the journal ends: ${compared}`);
        printLine(
          isBeingWritten(path)
            ? `not sealed: ${name} is still running`
            : `not sealed: ${name} was killed, or the end of the journal is missing`,
        );
      }
      if (version !== VERSION)
        printLine(
          `Watershed ${escapeControls(version)} wrote this journal; you are running Watershed ${VERSION}.`,
        );
      return 0;
    }
    const { entry, what, expected, found } = verdict;
    if (isInconclusive)
      return explainOtherVersion(
        version,
        `Its checksums are correct, but the versions differ at entry ${entry}.`,
      );
    printLine(`not equal: ${name}, ${entry === 0 ? 'header' : `entry ${entry}`}: ${what}`);
    printLine(`  expected ${expected}`);
    printLine(`  found    ${found}`);
    return EXIT_CODES.nondeterministic;
  } catch (error) {
    if (error instanceof OtherVersionJournal && json) {
      printJson({ verdict: 'unknown', version: error.version });
      return EXIT_CODES.unknown;
    }
    if (error instanceof OtherVersionJournal)
      return explainOtherVersion(error.version, 'The running version cannot read its header.');
    if (!(error instanceof JournalError)) throw error;
    printError(error.message);
    return USAGE;
  }
}
