/** Exercises the rules for removals and admissions (R8.2-13). */
import { numberOfChange } from '../../../core/governance/documents/changes.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedChange, ResolvedProposal } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { withProposals } from './authority.ts';
import type { GovernanceByScope } from './governance.ts';
import type { Dice } from './proposals.ts';

const KEY_HOST_TYPES = ['gateway', 'index', 'pod-host'];
/** The time in which every key host gets a new key. */
const SPREAD_US = 10 * SECOND_US;

/**
 * In half of the seeds, creates an API key and proposes to remove half of a cluster's key hosts. The key may then be
 * revoked, and the hosts readmitted.
 */
export function drawKeyHostRemoval(
  { nodes, seed }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  deciding: GovernanceByScope,
): { readonly deciding: GovernanceByScope; readonly orders: ResolvedOrder[] } | null {
  const draw = randomStream(seed, 'keyHostRemovals');
  if (draw(1) > 0) return null;
  for (const [cluster, governance] of Object.entries(deciding)) {
    const own = nodes.filter((node) => node.cluster === cluster);
    const removed = chooseHalf(own, governance.tellers, draw);
    const createdUs = Math.max(fromUs, governance.fromUs, 4 * SECOND_US);
    const atUs = createdUs + SPREAD_US;
    if (removed.length === 0 || atUs >= untilUs) continue;
    const wantedBy = governance.tellers.map((_, i) => i + 1);
    const propose = (name: string, firstUs: number, value: number) =>
      removed.map((node, i) => ({
        atUs: firstUs + i * SECOND_US,
        name: `key-host-${i + 1}-${name}`,
        change: { what: 'node', name: '', value, node } as const,
        wantedBy,
      }));
    const revokedUs = atUs + (10 + draw(30)) * SECOND_US;
    const readmissions = draw(2) === 0 ? propose('readmitted', revokedUs, 1) : [];
    const orders: ResolvedOrder[] = [{ kind: 'createApiKey', clusters: [cluster], atUs: createdUs }];
    if (revokedUs < untilUs && draw(1) === 0)
      orders.push({ kind: 'revokeApiKeys', clusters: [cluster], atUs: revokedUs });
    const proposed = withProposals(governance, [...propose('removed', atUs, 0), ...readmissions], untilUs);
    return { deciding: { [cluster]: proposed }, orders };
  }
  return null;
}

/** Returns exactly half of the key hosts, such that the validators and a node of each type remain. Otherwise returns none. */
function chooseHalf(own: readonly ResolvedNode[], validators: readonly string[], draw: Dice): string[] {
  const hosts = own.filter(({ types }) => types.some((type) => KEY_HOST_TYPES.includes(type)));
  if (!hosts.some(({ types }) => types.includes('gateway'))) return [];
  const removed: ResolvedNode[] = [];
  const isSpare = (host: ResolvedNode): boolean =>
    !removed.includes(host) &&
    !validators.includes(host.name) &&
    host.types.every((type) =>
      own.some((one) => one !== host && !removed.includes(one) && one.types.includes(type)),
    );
  while (2 * removed.length < hosts.length) {
    const spare = hosts.filter(isSpare);
    if (spare.length === 0) return [];
    removed.push(spare[draw(spare.length - 1)]);
  }
  return 2 * removed.length === hosts.length ? removed.map(({ name }) => name) : [];
}

/** Gives half of the clusters' removals and admissions the terms that `propose` adds. */
export function withProposalTerms(
  { clusters, seed }: ResolvedScenario,
  deciding: GovernanceByScope,
): GovernanceByScope {
  const draw = randomStream(seed, 'proposalTerms');
  const isRemoval = ({ what, value }: ResolvedChange): boolean =>
    what === 'remove-operator' || (what === 'node' && value === 0);
  const withTerms = (proposal: ResolvedProposal, decides: readonly number[] = []): ResolvedProposal => {
    const { changes } = proposal;
    if (changes.some(isRemoval) && draw(1) === 0) return { ...proposal, isPermanent: true };
    const mayRaise =
      changes.some(({ what }) => what === 'admit-operator') && decides.includes(numberOfChange('threshold'));
    return mayRaise && draw(1) === 0 ? { ...proposal, majoritySigns: true } : proposal;
  };
  const entries = Object.entries(deciding).map(([name, governance]) => {
    if (clusters.every((cluster) => cluster.name !== name)) return [name, governance] as const;
    const proposals = governance.proposals.map((one) =>
      withTerms(one, governance.tracks.find((track) => track.name === one.track)?.decides),
    );
    return [name, { ...governance, proposals }] as const;
  });
  return Object.fromEntries(entries);
}
