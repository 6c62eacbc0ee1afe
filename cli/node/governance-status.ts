import type { GovernanceReport } from '../../live/ops/governance-report.ts';
import { formatTime } from '../../live/client/times.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';

/** Prints the part of `node status` that concerns the cluster's operators. It does not affect the exit code. */
export function printGovernance({ votes, warnings }: GovernanceReport): void {
  for (const [i, { id, scope, title, author, changes, closesMs, yes, no, electorate }] of votes.entries()) {
    if (scope !== votes[i - 1]?.scope)
      console.log(
        scope === CLUSTER
          ? '\nOpen votes (see `watershed decisions`):'
          : '\nOpen council votes (see `watershed decisions --scope council`):',
      );
    const time = formatTime(closesMs * 1_000, Date.now() * 1_000);
    const deadline = closesMs > Date.now() ? `voting until ${time}` : `awaiting the count since ${time}`;
    printLine(`  ${id.slice(0, 8)}  ${escapeControls(title)}`);
    printLine(`    proposed by ${escapeControls(author)}: ${changes.join(', ')}`);
    printLine(`    ${yes} yes, ${no} no, of ${electorate}; ${deadline}`);
  }
  if (warnings.length > 0) console.log("\nFor the cluster's operators:");
  for (const { message, remedy } of warnings) {
    printLine(`  warning: ${escapeControls(message)}`);
    const [advice = '', command] = escapeControls(remedy).split(/ (?=watershed propose )/);
    printLine(`    ${advice}`);
    // A wrapped command could not be pasted into a shell.
    if (command !== undefined) console.log(`      ${command}`);
  }
}
