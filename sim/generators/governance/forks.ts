import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { changeOf, withAgenda, type AgendaItem } from './agendas.ts';
import { defaultGovernance, type GovernanceByScope } from './governance.ts';

/** The time needed to create a fork and to detect it after the partition. */
const NEEDED_US = 30 * SECOND_US;
/** Larger clusters are not partitioned, because the lists of node names would be long and test nothing new. */
const MAX_NODES = 40;

/**
 * In a quarter of the seeds, takes a decision from the only validator of a cluster during a network partition, and
 * proposes another. A validator that is restored from a backup must wait for its peers (R6.1-14). One whose disk has lost
 * synced writes cannot know that, and forks the log. When the partition heals, the nodes must then detect the fork and
 * follow the operator's settlement.
 */
export function drawFork(
  { clusters, nodes, seed, durationUs }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): { readonly deciding: GovernanceByScope; readonly faults: readonly ResolvedFault[] } | null {
  const draw = randomStream(seed, 'forks');
  const namesIn = (name: string): string[] =>
    nodes.filter(({ cluster }) => cluster === name).map((node) => node.name);
  const eligible = clusters.filter(({ name, operators, governance, economy, detector }) => {
    const { length } = namesIn(name);
    return (
      (operators ?? governance ?? economy ?? detector) === undefined && length >= 3 && length <= MAX_NODES
    );
  });
  if (eligible.length === 0 || draw(3) > 0) return null;
  const cluster = eligible[draw(eligible.length - 1)];
  const usual = defaultGovernance(cluster, nodes);
  if (usual === null) return null;
  const backupUs = Math.max(fromUs, usual.fromUs + 3 * SECOND_US);
  if (backupUs + NEEDED_US > untilUs) return null;
  const firstS = Math.ceil((backupUs - usual.fromUs) / SECOND_US) + 1;
  // Either branch may grow by a further decision before the partition heals.
  const items = [0, ...(draw(1) === 0 ? [1] : []), 12, ...(draw(1) === 0 ? [13] : [])].map(
    (afterS, i): AgendaItem => [firstS + afterS, 1, changeOf('parameter', 'retries', 4 - i)],
  );
  const { tellers: validators } = usual;
  const sides = { from: [...validators], to: namesIn(cluster.name).filter((name) => name !== validators[0]) };
  const span = { atUs: backupUs + 8 * SECOND_US, untilUs: backupUs + (20 + draw(4)) * SECOND_US };
  const lostUs = backupUs + 9 * SECOND_US;
  const losses: ResolvedFault[] =
    draw(1) === 0
      ? [{ kind: 'restore', atUs: backupUs, untilUs: lostUs, nodes: [...validators] }]
      : [
          { kind: 'lostWrite', atUs: backupUs, untilUs: lostUs + 1, nodes: [...validators] },
          { kind: 'restart', atUs: lostUs, nodes: [...validators] },
        ];
  return {
    deciding: { [cluster.name]: withAgenda(usual, usual.fromUs, items, durationUs) },
    faults: [...losses, { kind: 'cut', ...span, ...sides, bothWays: true }],
  };
}
