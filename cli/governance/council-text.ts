/** Describes a council's seats and the progress of its RFCs. */
import { fingerprintOf } from '../../core/board/shapes.ts';
import type { Rfc } from '../../core/governance/councils/rfcs.ts';
import type { Change } from '../../core/governance/documents/changes.ts';
import type { Charter, CouncilTerms } from '../../core/governance/documents/documents.ts';
import { DEFAULT_IMPLEMENTATIONS } from '../../core/governance/rules/appointed-council.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { findMissingPeerings } from '../../live/client/governance-warnings.ts';
import { formatTime } from '../../live/client/times.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { rulesAfter } from './consequences.ts';
import { formatWarning } from './warning-text.ts';
import { counted } from '../../formats/quantity-text.ts';

export function describeCouncilTerms({ reviewers, implementations }: CouncilTerms): string {
  return `a model has up to ${counted(reviewers, 'reviewer')}; an RFC needs ${counted(implementations, 'implementation')}`;
}

/** Prints the command unwrapped, so that it can be pasted into a shell. */
export function printJoinCommand({ scope }: Charter, id: string): void {
  console.log(`  watershed propose Join --join '${scope}@${id}=on'`);
}

/** Warns if this cluster lacks peerings with the council's members, as they are after the changes. */
export function warnOfMissingPeerings(log: DecisionLog, changes: readonly Change[] = []): void {
  if (log.peered === null) return;
  const members = rulesAfter(log, changes).seats.map(({ place }) => place);
  for (const warning of findMissingPeerings(log.genesis.cluster, members, log.peered))
    for (const line of formatWarning(warning)) console.error(line);
}

export function printCouncil(log: DecisionLog): void {
  const { id, charter, rules, rfcs } = log.archive!.chain;
  if (rules.council !== null) {
    printLine(`  ${describeCouncilTerms(rules.council)}`);
    printLine('\nAnother cluster joins with');
    printJoinCommand(charter, id);
  }
  printLine('\nSeats');
  for (const { place, operator, validator } of rules.seats)
    printLine(
      escapeControls(
        `  ${place}: key ${fingerprintOf(log.ids.idOf(operator))}, validator ${log.callNode(validator)}`,
      ),
    );
  if (rfcs.size > 0) printLine('\nRFCs');
  for (const [name, rfc] of rfcs) {
    printLine(`  ${name}: ${rfc.isInForce ? 'adopted' : `signed off by decision ${rfc.height}`}`);
    if (!rfc.isInForce)
      for (const line of describeProgress(log, rfc)) printLine(`      ${escapeControls(line)}`);
  }
}

function describeProgress(
  log: DecisionLog,
  { objections, commentEndsWallUs, implementations, ready }: Rfc,
): string[] {
  const needed = log.archive!.charter.council?.implementations ?? DEFAULT_IMPLEMENTATIONS;
  const objectors = [...objections].flatMap(([operator, stands]) =>
    stands ? [log.callOperator(operator)] : [],
  );
  return [
    objectors.length > 0
      ? `final comment is suspended by an objection from ${objectors.join(', ')}`
      : `final comment ${log.wallUs < commentEndsWallUs ? 'until' : 'ended'} ${formatTime(commentEndsWallUs, log.wallUs)}`,
    `implementations (${needed} needed): ${implementations.map(({ program }) => program).join(', ') || 'none'}`,
    `ready after final comment (80% of the clusters needed): ${ready.join(', ') || 'none'}`,
  ];
}
