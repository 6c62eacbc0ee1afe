/** Adds proposals that decide who may attest and publish, and which model versions may run. */
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import { DEFAULT_APPEAL } from '../../scenario/governance/resolve-proposals.ts';
import type { ResolvedChange, ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import type { GovernanceByScope } from './governance.ts';
import { trackFor, type Dice } from './proposals.ts';

const LONGEST_MS = 20_000;

export interface TimedChange {
  readonly atUs: number;
  readonly name: string;
  readonly change: ResolvedChange;
  /** The operators who are known to favour it. */
  readonly wantedBy?: readonly number[];
}

/** In a third of the clusters that vote, appoints an attestor or publisher. In half, votes on released versions. */
export function withAuthorityProposals(
  { nodes, seed }: ResolvedScenario,
  { untilUs }: Pick<ResolvedSwarm, 'untilUs'>,
  deciding: GovernanceByScope,
  orders: readonly ResolvedOrder[],
): GovernanceByScope {
  const draw = randomStream(seed, 'authority');
  const changed = { ...deciding };
  for (const [cluster, governance] of Object.entries(deciding)) {
    const own = nodes.filter((node) => node.cluster === cluster);
    const fromUs = governance.fromUs + SECOND_US;
    if (own.length === 0 || untilUs <= fromUs) continue;
    const atUs = fromUs + draw(Math.floor((untilUs - fromUs) / MS_US / 2)) * MS_US;
    const roles = draw(2) === 0 ? drawRoleChanges(own, atUs, draw) : [];
    const approvals = draw(1) === 0 ? drawApprovals(own, orders, fromUs, draw) : [];
    changed[cluster] = withProposals(governance, [...roles, ...approvals], untilUs);
  }
  return changed;
}

/** Gives a role to a node's key, and in half of the cases takes it away again. */
function drawRoleChanges(own: readonly ResolvedNode[], atUs: number, draw: Dice): TimedChange[] {
  const what = draw(1) === 0 ? 'attestor' : 'publisher';
  const change = { what, name: '', value: 1, node: own[draw(own.length - 1)].name } as const;
  const appointed = { atUs, name: `${what}-appointed`, change };
  const laterUs = atUs + (1 + draw(LONGEST_MS)) * MS_US;
  const dismissed = { atUs: laterUs, name: `${what}-dismissed`, change: { ...change, value: 0 } };
  return draw(1) === 0 ? [appointed] : [appointed, dismissed];
}

/** Approves or bans about half of the versions that the cluster follows, shortly before or after their release. */
function drawApprovals(
  own: readonly ResolvedNode[],
  orders: readonly ResolvedOrder[],
  fromUs: number,
  draw: Dice,
): TimedChange[] {
  return orders.flatMap((order, i): TimedChange[] => {
    if (order.kind !== 'release' || !own.some(({ wantedModels }) => wantedModels?.includes(order.model)))
      return [];
    const atUs = Math.max(fromUs, order.atUs - (LONGEST_MS / 2) * MS_US) + draw(LONGEST_MS) * MS_US;
    const name = `${order.model}@${order.version}`;
    const change = { what: 'model', name, value: draw(3) === 0 ? 0 : 1 } as const;
    return draw(1) === 0 ? [] : [{ atUs, name: `review-${i + 1}`, change }];
  });
}

/** Adds a proposal, which all operators favour, to remove a random one of them. */
export function withOperatorRemoved(
  governance: ResolvedGovernance,
  operators: number,
  atUs: number,
  untilUs: number,
  draw: Dice,
): ResolvedGovernance {
  const change = {
    what: 'remove-operator',
    name: '',
    value: null,
    operator: 1 + draw(operators - 1),
  } as const;
  const wantedBy = Array.from({ length: operators }, (_, i) => i + 1);
  return withProposals(governance, [{ atUs, name: 'signer-removed', change, wantedBy }], untilUs);
}

/** Adds a proposal by the first operator for each change that is due before `untilUs` and that some track decides. */
export function withProposals(
  governance: ResolvedGovernance,
  changes: readonly TimedChange[],
  untilUs: number,
): ResolvedGovernance {
  const proposals = [...governance.proposals];
  for (const { atUs, name, change, wantedBy = [] } of changes) {
    const track = trackFor(governance.tracks, change.what)?.name;
    // Proposals with equal times could be reordered when the scenario is written as YAML.
    if (track === undefined || atUs >= untilUs || proposals.some((other) => other.atUs === atUs)) continue;
    const opinions = { appeal: DEFAULT_APPEAL, position: [0, 0] as const, wantedBy, unwantedBy: [] };
    proposals.push({ atUs, by: 1, name, track, ...opinions, changes: [change] });
  }
  return { ...governance, proposals: proposals.sort((left, right) => left.atUs - right.atUs) };
}
