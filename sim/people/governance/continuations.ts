/** What a simulated operator signs after the validators have lost their quorum, as with `appoint --recover` (R8.2-12). */
import { canCountVotes } from '../../../core/governance/consensus/quorum.ts';
import type { Endorsement, Entry } from '../../../core/governance/documents/documents.ts';
import { logHealthOf } from '../../../core/governance/log-health.ts';
import { findOtherSeat } from '../../../core/governance/log/appointments.ts';
import { quorumOfChain, type Chain } from '../../../core/governance/log/chain.ts';
import { makeContinuation, type NewSeat } from '../../../core/governance/log/continuation.ts';
import { clusterArchiveOf } from '../../../core/governance/state.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { isLiveState, LEFT } from '../../../core/membership/member.ts';
import { memberStateOf } from '../../../core/membership/members.ts';
import { ownPeerOf } from '../../invariants/support/node-conditions.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Returns the members that an operator reaches through one node. In a network partition, the other side seems lost. */
export function reachedThrough(world: World, gateway: Machine): Machine[] {
  return listUsableNodes(world, gateway).filter(
    (one) =>
      one.isUp && isLiveState(memberStateOf(gateway.node, ownPeerOf(world, gateway, one.peer)) ?? LEFT),
  );
}

/** A node that the recovery phase does not heal may answer probes and still never vote, so operators give it up. */
function listUsableNodes({ machines, scenario: { calm }, nowUs }: World, { cluster }: Machine): Machine[] {
  const nodes = machines.filter((one) => one.cluster === cluster);
  const healed = nodes.filter(({ spec }) => calm?.settled?.core.includes(spec.name));
  return healed.length > 0 && nowUs >= calm!.fromUs! ? healed : nodes;
}

export function hasLostQuorum({ electorate }: Chain, reached: readonly Machine[]): boolean {
  const running = reached.filter(({ peer }) => electorate.some(({ validator }) => validator === peer));
  const recovering = running.filter(({ node }) => logHealthOf(node)?.isRecovering === true);
  return !canCountVotes(electorate.length, running.length, recovering.length);
}

/** Returns the continuation that the operator should sign: the newest that can work, or else its own draft. */
export function chooseContinuation(
  chain: Chain,
  operator: Peer,
  known: { readonly reached: readonly Machine[]; readonly endorsements: readonly Endorsement[] },
  wallUs: number,
): Entry | null {
  const { reached, endorsements } = known;
  if (reached.some(({ node }) => (clusterArchiveOf(node)?.chain.height ?? 0) > chain.height)) return null;
  const waiting = endorsements
    .map(({ entry }) => entry)
    .sort((left, right) => right.continuedWallUs! - left.continuedWallUs!)
    .at(0);
  const canWork = waiting?.appointments.every(({ validator }) =>
    reached.some(({ peer }) => peer === validator),
  );
  const entry = canWork ? waiting! : makeContinuation(chain, chooseSeats(chain, reached), wallUs);
  return entry?.appointments.some((one) => one.operator === operator) ? entry : null;
}

/** Keeps the running validators, and gives free nodes to other operators until they are a quorum. */
function chooseSeats(chain: Chain, reached: readonly Machine[]): NewSeat[] {
  const seats: NewSeat[] = [];
  for (const keepsNode of [true, false])
    for (const { operator, validator } of chain.electorate) {
      const node = reached.find(
        ({ peer }) =>
          (peer === validator) === keepsNode &&
          findOtherSeat(chain, operator, peer) === undefined &&
          seats.every((one) => one.operator !== operator && one.validator !== peer),
      );
      if (node !== undefined) seats.push({ operator, validator: node.peer, boot: node.bootCount });
    }
  return seats.slice(0, quorumOfChain(chain));
}
