/** Describes continuations of the log (R8.2-12), in the same words for every signer and for `decisions`. */
import type { Decision, Entry } from '../../core/governance/documents/documents.ts';
import { seatOf } from '../../core/governance/log/chain.ts';
import { findUnsigned } from '../../core/governance/log/continuation.ts';
import { quoteForShell } from '../../formats/shell.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';

export function describeContinuation(log: DecisionLog, { height, before, appointments }: Entry): string[] {
  const title = log.steps.at(-1)?.decision.entry.proposal?.title;
  const last = height === 1 ? 'its charter' : `decision ${height - 1}${title ? `, “${title}”` : ''}`;
  const seats = appointments.map(({ operator, validator }) => {
    const previous = seatOf(log.archive!.chain, operator)!.validator;
    const change = previous === validator ? 'stays the validator' : `replaces ${log.callNode(previous)}`;
    return `  ${log.callOperator(operator)}: ${log.callNode(validator)} ${change}`;
  });
  return [
    `Continue the decision log of ${log.name} after ${last} (${before.slice(0, 8)}):`,
    ...seats,
    'This decides no vote. The operators and the quorum stay the same.',
    'Decisions on the lost machines may be missing. If one turns up within 30 days, every decision from here on is suspended until the operators have chosen between them.',
  ];
}

/** Returns the command for each operator who has yet to sign. */
export function describeUnsigned(log: DecisionLog, waiting: Decision): string[] {
  return findUnsigned(waiting).flatMap(({ operator, validator }) => [
    `Waiting for ${log.callOperator(operator)} to run:`,
    `  watershed appoint ${quoteForShell(log.callNode(validator))} --recover`,
  ]);
}
