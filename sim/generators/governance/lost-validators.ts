import { quorumOf } from '../../../core/governance/consensus/quorum.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { changeOf, withAgenda, type AgendaItem } from './agendas.ts';
import type { GovernanceByScope } from './governance.ts';

/** The time needed to lose the validators, to continue the log, and to count a vote. */
const NEEDED_US = 30 * SECOND_US;
/** Larger clusters are skipped, because the lists of node names would be long and test nothing new. */
const MAX_NODES = 40;

/**
 * In a third of the seeds, takes the quorum from a cluster's validators, and lets its operators continue the log
 * (R8.2-12). The validators may first decide something behind a network partition. Each then stays lost, returns, or
 * returns from a backup.
 */
export function drawLostValidators(
  { clusters, nodes, seed, durationUs }: ResolvedScenario,
  deciding: GovernanceByScope,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): { readonly deciding: GovernanceByScope; readonly faults: readonly ResolvedFault[] } | null {
  const draw = randomStream(seed, 'lostValidators');
  const eligible = clusters.filter(({ name, detector }) => name in deciding && detector === undefined);
  if (eligible.length === 0 || draw(2) > 0) return null;
  const cluster = eligible[draw(eligible.length - 1)].name;
  const usual = deciding[cluster];
  const { tellers: validators } = usual;
  const names = nodes.filter((node) => node.cluster === cluster).map(({ name }) => name);
  const quorum = quorumOf(validators.length);
  const least = validators.length - quorum + 1;
  const most = Math.min(validators.length, names.length - quorum);
  const backupUs = Math.max(fromUs, usual.fromUs + 3 * SECOND_US);
  if (most < least || names.length > MAX_NODES || backupUs + NEEDED_US > untilUs) return null;

  const first = draw(validators.length - 1);
  const lost = [...validators, ...validators].slice(first, first + least + draw(most - least));
  const lostUs = backupUs + (4 + draw(5)) * SECOND_US;
  const faults = lost.flatMap((node): ResolvedFault[] => {
    if (draw(2) === 0) return [{ kind: 'crash', atUs: lostUs, untilUs: null, nodes: [node] }];
    const backUs = Math.min(untilUs, lostUs + (10 + draw(25)) * SECOND_US);
    const crash: ResolvedFault = { kind: 'crash', atUs: lostUs, untilUs: backUs, nodes: [node] };
    if (draw(1) === 0) return [crash];
    return [crash, { kind: 'restore', atUs: backupUs + draw(7) * SECOND_US, untilUs: backUs, nodes: [node] }];
  });
  const others = names.filter((name) => !lost.includes(name));
  if (draw(2) > 0)
    faults.push({
      kind: 'cut',
      atUs: backupUs + 3 * SECOND_US,
      untilUs: lostUs,
      from: lost,
      to: others,
      bothWays: true,
    });

  const firstS = Math.ceil((backupUs - usual.fromUs) / SECOND_US);
  const items = [0, 2, 12, 22, 45].map((afterS, i): AgendaItem => [
    firstS + afterS,
    1 + first,
    changeOf('parameter', 'retries', 3 + (i % 2)),
  ]);
  const governance = draw(1) === 0 ? usual : withAgenda(usual, usual.fromUs, items, durationUs);
  return { deciding: { [cluster]: { ...governance, recoverUs: (1 + draw(5)) * SECOND_US } }, faults };
}
