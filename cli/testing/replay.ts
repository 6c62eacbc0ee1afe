import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isAlive } from '../../live/base/file-lock.ts';
import { listJournals, nameOfJournal, placeOfJournal } from '../../live/devices/journal-ring.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import { VERSION } from '../../core/node/version.ts';
import { JournalFault, OtherVersionJournal, replayJournal } from '../../live/node/replay.ts';
import { complain, quoted, say } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';

/** Whether the journal is the newest of a node that runs: its process has its number in a file beside it. */
function isBeingWritten(path: string): boolean {
  const folder = dirname(path);
  if (basename(path) !== listJournals(folder).at(-1)) return false;
  try {
    return isAlive(Number(readFileSync(join(folder, 'pid'), 'utf8')));
  } catch {
    return false;
  }
}

/** The part that follows in the journal of the same boot; null: there is none. */
function nextOf(path: string): string | null {
  const place = placeOfJournal(basename(path));
  if (place === null) return null;
  const next = nameOfJournal({ ...place, part: place.part + 1 });
  return existsSync(join(dirname(path), next)) ? next : null;
}

function explainOtherVersion(version: string, detail: string): number {
  const writer = `Watershed ${quoted(version)}`;
  say(`cannot verify: ${writer} wrote this journal, and this is ${VERSION}.`);
  say(detail);
  say(`Replay it with ${writer}.`);
  return EXIT_CODES.unknown;
}

/**
 * `watershed replay`. Exits with 0 if the node sends what it sent, 5 if it does not or the journal was altered, 2 if only the version that
 * wrote the journal can tell, and 64 if the file is not a journal.
 */
export async function replayJournalFile(path: string): Promise<number> {
  try {
    const { name, version, inputs, outputs, isSealed, verdict, isInconclusive } = replayJournal(path);
    if (verdict === 'equal') {
      const compared = `${inputs} inputs, ${outputs} outputs`;
      if (isSealed) {
        say(`equal: ${compared}`);
        const next = nextOf(path);
        say(
          next === null ? `${name} sealed it when it stopped` : `${name} sealed it, and went on in ${next}`,
        );
      } else {
        say(`equal as far as it goes, and cut off after entry ${inputs}: ${compared}`);
        say(
          isBeingWritten(path)
            ? `not sealed: ${name} is running, and writes on`
            : `not sealed: ${name} was killed, or what followed is missing`,
        );
      }
      if (version !== VERSION) say(`Watershed ${quoted(version)} wrote this journal; this is ${VERSION}.`);
      return 0;
    }
    const { entry, what, expected, found } = verdict;
    if (isInconclusive)
      return explainOtherVersion(
        version,
        `Its checksums are correct, but the versions differ at entry ${entry}.`,
      );
    say(`not equal: ${name}, ${entry === 0 ? 'header' : `entry ${entry}`}: ${what}`);
    say(`  expected ${expected}`);
    say(`  found    ${found}`);
    return EXIT_CODES.nondeterministic;
  } catch (error) {
    if (error instanceof OtherVersionJournal)
      return explainOtherVersion(error.version, 'This version cannot read its header.');
    if (!(error instanceof JournalFault)) throw error;
    complain(error.message);
    return USAGE;
  }
}
