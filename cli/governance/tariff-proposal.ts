/** Describes a proposed tariff to voters, who would otherwise see only its hash. */
import { scheduleOf, trackOf } from '../../core/governance/log/chain.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { describeDuration } from '../../live/client/change-text.ts';
import { describeTariff } from '../../live/client/tariff-text.ts';
import { formatTime } from '../../live/client/times.ts';
import { escapeControls } from '../terminal/lines.ts';

/** Lists the terms of a proposed tariff, each marked `new` or `same`, and the `old` terms that they replace. */
export function describeProposedTariff(log: DecisionLog, name: string): string[] {
  const { tariffs, wallUs } = log;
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
  const terms = describeTariff(proposed);
  const oldTerms = before === undefined ? [] : describeTariff(before);
  const notice = noticeUs === 0 ? 'the decision' : `${describeDuration(noticeUs)} after the decision`;
  const adoptedUs = tariffs.get(name)!.fromWallUs;
  const start = formatTime(adoptedUs ?? Math.max(fromWallUs, expectDecision(log, name) + noticeUs), wallUs);
  return [
    adoptedUs === null ? `from ${start}, but no earlier than ${notice}:` : `from ${start}:`,
    ...terms.map((line) => `  ${oldTerms.includes(line) ? 'same' : 'new'}: ${escapeControls(line)}`),
    ...oldTerms.filter((line) => !terms.includes(line)).map((line) => `  old: ${escapeControls(line)}`),
  ];
}

/** Returns when the open vote on a tariff would take effect, or 0 if there is none. */
function expectDecision({ proposals, archive, wallUs }: DecisionLog, tariff: string): number {
  const open = proposals.find(([, { changes }]) => changes.some(({ name }) => name === tariff));
  const track = open && trackOf(archive!.chain, open[1]);
  if (!open || !track) return 0;
  return Math.max(wallUs, scheduleOf(archive!.chain, ...open, track).closesWallUs) + track.timelockUs;
}
