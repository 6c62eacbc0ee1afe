import { isAdvice, type GovernanceReport } from '../../live/ops/governance-report.ts';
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
  const advice = warnings.filter(isAdvice);
  if (advice.length > 0) console.log("\nAdvice for the cluster's operators:");
  for (const { message, remedy } of advice) {
    printLine(`  ${escapeControls(message)}`);
    printLine(`    ${escapeControls(remedy)}`);
  }
}
