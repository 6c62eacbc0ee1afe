/** Describes a forked decision log. */
import type { Entry } from '../../core/governance/documents/documents.ts';
import { followBranch } from '../../core/governance/log/branches.ts';
import { laterEntriesOf } from '../../core/governance/log/decisions.ts';
import { quoteForShell } from '../../formats/shell.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { readChoices } from '../../live/client/fork-choices.ts';
import { escapeControls } from '../terminal/lines.ts';
import { describeOutcome, formatAppointments } from './format.ts';

/** Describes the conflicting entries, which operators have chosen each, and the decisions after each. */
export function describeConflicts(log: DecisionLog): string[] {
  const archive = log.archive!;
  const chosen = [...readChoices(log.ids, archive).chosen];
  const describe = (entry: Entry): string =>
    entry.proposal === null ? formatAppointments(log, entry) : describeOutcome(entry);
  return log.rivals.flatMap(([name, rival]) => {
    const by = chosen.filter(([, entry]) => entry === name).map(([operator]) => log.callOperator(operator));
    const later = followBranch(log.ids, archive.chain, rival, laterEntriesOf(archive)).slice(1);
    return [
      `${name.slice(0, 8)}  ${describe(rival.entry)}${by.length === 0 ? '' : `; chosen by ${escapeControls(by.join(', '))}`}`,
      ...later.map(({ decision: { entry } }) => `  then ${entry.height}  ${describe(entry)}`),
    ];
  });
}

/** Returns null unless other nodes contradict a log that has no fork of its own. */
export function describeContradiction(log: DecisionLog): string | null {
  const [first] = log.contradictedBy;
  if (first === undefined || log.rivals.length > 0) return null;
  return escapeControls(
    `The log of ${log.contradictedBy.join(', ')} conflicts with that of ${log.node}. Compare it with: watershed decisions --node ${quoteForShell(first)}`,
  );
}
