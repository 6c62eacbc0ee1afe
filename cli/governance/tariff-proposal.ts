/** Describes a proposed tariff to voters, who would otherwise see only its hash. */
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { describeDuration } from '../../live/client/change-text.ts';
import { describeTariff } from '../../live/client/tariff-text.ts';
import { formatTime } from '../../live/client/times.ts';
import { escapeControls } from '../terminal/lines.ts';

/** Lists the terms of a proposed tariff, each marked `new` or `same`, and the `old` terms that they replace. */
export function describeProposedTariff(
  { tariffs, wallUs }: Pick<DecisionLog, 'tariffs' | 'wallUs'>,
  name: string,
): string[] {
  const proposed = tariffs.get(name)?.tariff;
  if (proposed === undefined)
    return ['this node does not have the proposed prices; ask another node with --node'];
  const { fromWallUs, noticeUs } = proposed;
  const before = [...tariffs.values()]
    .filter((one) => one.fromWallUs !== null && one.tariff.fromWallUs < fromWallUs)
    .sort(
      (left, right) =>
        left.fromWallUs! - right.fromWallUs! || left.tariff.fromWallUs - right.tariff.fromWallUs,
    )
    .at(-1)?.tariff;
  const [terms, oldTerms] = [describeTariff(proposed), before === undefined ? [] : describeTariff(before)];
  const notice = noticeUs === 0 ? 'the decision' : `${describeDuration(noticeUs)} after the decision`;
  return [
    `from ${formatTime(fromWallUs, wallUs)}, but no earlier than ${notice}:`,
    ...terms.map((line) => `  ${oldTerms.includes(line) ? 'same' : 'new'}: ${escapeControls(line)}`),
    ...oldTerms.filter((line) => !terms.includes(line)).map((line) => `  old: ${escapeControls(line)}`),
  ];
}
