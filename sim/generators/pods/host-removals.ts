import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { withProposals, type TimedChange } from '../governance/authority.ts';
import type { GovernanceByScope } from '../governance/governance.ts';
import { trackFor } from '../governance/proposals.ts';
import { randomStream } from '../base/random-streams.ts';

const LONGEST_MS = 40_000;

/** In a third of the clusters that have pods and vote, proposes to remove a pod host, and often to readmit it later. */
export function withHostRemovals(
  { pods = [], nodes, seed }: ResolvedScenario,
  { untilUs }: Pick<ResolvedSwarm, 'untilUs'>,
  deciding: GovernanceByScope,
): GovernanceByScope {
  const draw = randomStream(seed, 'hostRemovals');
  const changed = { ...deciding };
  for (const [cluster, governance] of Object.entries(deciding)) {
    const hosts = nodes.filter((node) => node.cluster === cluster && node.podStorage !== null);
    const track = trackFor(governance.tracks, 'node')?.name;
    const fromUs = governance.fromUs + SECOND_US;
    const isUsed = hosts.length > 1 && pods.some((group) => group.cluster === cluster);
    if (!isUsed || track === undefined || untilUs <= fromUs || draw(2) > 0) continue;
    const node = hosts[draw(hosts.length - 1)].name;
    const proposalOf = (name: string, atUs: number, value: number): TimedChange => ({
      atUs,
      name,
      change: { what: 'node', name: '', value, node },
    });
    const atUs = fromUs + draw(Math.floor((untilUs - fromUs) / MS_US / 2)) * MS_US;
    const added = [proposalOf('host-removed', atUs, 0)];
    if (draw(1) === 0) added.push(proposalOf('host-readmitted', atUs + (1 + draw(LONGEST_MS)) * MS_US, 1));
    changed[cluster] = withProposals(governance, added, untilUs);
  }
  return changed;
}
