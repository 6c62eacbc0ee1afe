import type { DecisionLog } from '../../live/client/decision-log.ts';
import { describeExpiry, listUnconfirmed } from '../../live/client/expiry.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';

/** Prints the deadlines of a log's emergency decisions. */
export function printUnconfirmed({ archive, wallUs }: DecisionLog): void {
  for (const one of listUnconfirmed(archive, wallUs))
    printLine(`  ${escapeControls(describeExpiry(one, wallUs / 1_000).join(' '))}`);
}
