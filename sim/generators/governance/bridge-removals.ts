import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { allowsBoards, removesBridge } from '../../scenario/governance/needed-boards.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { withProposals, type TimedChange } from './authority.ts';
import type { GovernanceByScope } from './governance.ts';

const LONGEST_MS = 40_000;

/**
 * In a quarter of the peered clusters that vote, proposes to remove every bridge, and often to readmit one later. Partners
 * learn of that only through boards, so a federation that cannot have them gets no removal of a bridge.
 */
export function withBridgeRemovals(
  scenario: ResolvedScenario,
  { untilUs }: Pick<ResolvedSwarm, 'untilUs'>,
  deciding: GovernanceByScope,
): GovernanceByScope {
  const { nodes, peerings, seed } = scenario;
  const draw = randomStream(seed, 'bridgeRemovals');
  const changed = { ...deciding };
  for (const [cluster, governance] of Object.entries(deciding)) {
    if (!allowsBoards(scenario)) {
      const proposals = governance.proposals.filter((one) => !removesBridge(one, scenario));
      changed[cluster] = { ...governance, proposals };
      continue;
    }
    const bridges = nodes.filter((node) => node.cluster === cluster && node.types.includes('bridge'));
    const fromUs = governance.fromUs + SECOND_US;
    const isPeered = bridges.length > 0 && peerings.some(({ between }) => between.includes(cluster));
    if (!isPeered || untilUs <= fromUs || draw(3) > 0) continue;
    const proposalOf = (name: string, node: string, atUs: number, value: number): TimedChange => ({
      atUs,
      name,
      change: { what: 'node', name: '', value, node },
      wantedBy: governance.tellers.map((_, i) => i + 1),
    });
    const atUs = fromUs + draw(Math.floor((untilUs - fromUs) / MS_US / 2)) * MS_US;
    const added = bridges.map(({ name }, i) =>
      proposalOf(`bridge-${i + 1}-removed`, name, atUs + i * MS_US, 0),
    );
    if (draw(1) === 0)
      added.push(proposalOf('bridge-readmitted', bridges[0].name, atUs + (1 + draw(LONGEST_MS)) * MS_US, 1));
    changed[cluster] = withProposals(governance, added, untilUs);
  }
  return changed;
}
