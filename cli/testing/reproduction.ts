/** Parts of the commands that `fuzz` and `shrink` print to reproduce a failure. */
import { join } from 'node:path';
import type { Checks } from '../../sim/checks/suspensions.ts';
import { federationFileOf, writeFederation } from '../../sim/fuzz/federations.ts';
import { extensionFlags } from '../terminal/extensions.ts';
import { quoteForShell } from '../terminal/lines.ts';

/** Returns the flags that a printed command needs to check a run as this command does. */
export function checkFlags(checks: Checks = 'all'): string {
  return `${checks === 'all' ? '' : ` --checks ${checks}`}${extensionFlags()}`;
}

/** Saves a seed's generated federation. Returns its file, and the command that runs it with `flags`. */
export function saveFederation(
  seed: number,
  folder: string,
  flags: string,
): { file: string; command: string } {
  const file = join(folder, federationFileOf(seed));
  const command = `npx watershed run ${quoteForShell(file)} --seed ${seed}${flags}`;
  writeFederation(seed, file, command);
  return { file, command };
}
