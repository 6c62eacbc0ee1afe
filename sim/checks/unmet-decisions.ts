import type { Proposal } from '../../core/governance/documents/documents.ts';
import type { Governance } from '../../core/governance/state.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { mayHaveForgotten } from '../invariants/fault-model/history.ts';
import {
  decisionsOf,
  isAppointed,
  IS_READY,
  SEATED,
  UNSEATED,
} from '../invariants/governance/decision-logs.ts';
import { reachableClusters } from './reachable-clusters.ts';
import { missingReadDecisions } from './unmet-recoveries.ts';
import type { Scope } from '../people/governance/scopes.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { flatMap } from '../invariants/support/lists.ts';
import { worldPeerOf } from '../invariants/support/node-conditions.ts';
import { isQuorum as areQuorum } from '../invariants/governance/recount.ts';
import { isSwamped } from '../invariants/fault-model/recovery.ts';
import { hadOrder } from '../invariants/fault-model/orders.ts';

/** Checks that members have the same decisions and that closed ballots are counted (R8.2-5). */
export function missingDecisions(world: World, members: readonly Machine[]): string[] {
  return flatMap(world.scopes, (scope) => {
    if (world.nowUs < scope.governance.fromUs) return [];
    const own = members.filter((machine) => world.settlements.isFollowed(machine, scope, world.nowUs));
    if (scope.governance.recoverUs !== undefined)
      return [...missingInScope(world, scope, own), ...missingReadDecisions(world, scope, own)];
    if (scope.cluster !== null) return missingInScope(world, scope, own);
    // Joint decisions spread over peerings, so check each connected group of clusters separately.
    const clusters = [...new Set(own.map(({ spec }) => spec.cluster))];
    const linked = clusters.filter((name) =>
      own.some(({ spec, node }) => spec.cluster === name && node.bridge !== null),
    );
    const sides = clusters.map((name) => reachableClusters(world, name, linked.includes(name) ? linked : []));
    return flatMap(clusters, (name, i) =>
      sides.findIndex((side) => side.has(name)) === i
        ? missingInScope(
            world,
            scope,
            own.filter(({ spec }) => sides[i].has(spec.cluster)),
          )
        : [],
    );
  });
}

/** Time allowed for validators to agree after a ballot closes, within a cluster and across clusters. */
const AGREED_US = 10_000_000;
const AGREED_REMOTE_US = 30_000_000;

function missingInScope(world: World, scope: Scope, own: readonly Machine[]): string[] {
  const { cluster, name: of } = scope;
  const most = Math.max(0, ...own.map((one) => decisionsOf(one, scope)?.archive.chain.height ?? 0));
  const ahead = own.find((one) => decisionsOf(one, scope)?.archive.chain.height === most);
  // If the founding validators have left the cluster, no node remains to spread the charter.
  const { tellers: validators } = scope.governance;
  // A removed node may have missed its removal, but the members refuse it all the same.
  const isWithOutsider = (one: Machine): boolean =>
    decisionsOf(one, scope) !== null &&
    (one.node.membership === null || world.settlements.isRemoved(one, world.nowUs));
  const isGone =
    !own.some(({ spec }) => validators.includes(spec.name)) || world.machines.some(isWithOutsider);
  if (ahead === undefined && isGone) return [];
  // The founding validators lost the charter before it reached a disk that survived.
  const isLost = own.every(
    (one) =>
      decisionsOf(one, scope) === null &&
      (mayHaveForgotten(world, one) || !validators.includes(one.spec.name)),
  );
  if (isLost) return [];
  // With too many faulty validators, the log may have forked permanently, unless operators look after it.
  const isOther = (one: Machine): boolean => {
    const { head, height } = decisionsOf(one, scope)?.archive.chain ?? { head: '', height: -1 };
    return height >= 0 && decisionsOf(ahead!, scope)!.archive.chain.names[height] !== head;
  };
  const isUnattended = scope.governance.recoverUs === undefined;
  if (
    isUnattended &&
    own.some(isOther) &&
    world.faultModel.isExceeded(['decisions'], { by: cluster ?? scope.name })
  )
    return [];
  const isQuorum = ahead !== undefined && hasValidatorQuorum(world, scope, ahead, own);
  const agreedUs = cluster === null ? AGREED_REMOTE_US : AGREED_US;
  return flatMap(own, (machine) => {
    // An overloaded node serves requests before governance messages, so it may lag.
    if (isSwamped(machine)) return [];
    const { name } = machine.spec;
    const held = decisionsOf(machine, scope);
    if (held === null) return [`${name} has no charter${cluster === null ? ` of ${of}` : ''}`];
    const { chain, open, heard: received } = held.archive;
    if (chain.height < most) return [`${name} lacks a decision of ${of} that ${ahead!.spec.name} has`];
    if (!isQuorum) return [];
    return flatMap([...open], ([id, { proposal, appointment }]) => {
      if (appointment !== null)
        return isAppointed(chain, appointment) && world.nowUs > received.get(id)! - WALL_EPOCH_US + agreedUs
          ? [`${name} is still waiting for a validator appointment in ${of} to take effect`]
          : [];
      const track = chain.rules.tracks.find((one) => one.name === proposal?.track);
      // A cluster's readiness declaration may stay open while an objection is pending.
      const isEarly = cluster === null && proposal?.changes[0].what === IS_READY;
      if (proposal === null || track === undefined || isEarly) return [];
      if (!hasValidatorQuorum(world, scope, ahead, ableToCheck(world, scope, own, proposal))) return [];
      const { discussionUs, ballotUs, extensionUs } = track;
      // The voting period is timed from when this node first received the proposal.
      const openedUs = Math.max(proposal.wallUs, received.get(id)!) - WALL_EPOCH_US;
      const overUs = openedUs + discussionUs + ballotUs + extensionUs + agreedUs;
      // Including the height restarts the limit per decision, since a validator that lost state skips its first rounds.
      const waits = `${name} is still waiting for the count of “${proposal.title}” in ${of}, after ${chain.height} decisions`;
      return world.nowUs <= overUs ? [] : [waits];
    });
  });
}

/** Returns the nodes that can validate a proposal. Only followers of a region can validate its council seats. */
function ableToCheck(
  world: World,
  scope: Scope,
  own: readonly Machine[],
  { changes }: Proposal,
): readonly Machine[] {
  const [{ what, name }] = changes;
  if (scope.name !== 'council' || (what !== SEATED && what !== UNSEATED)) return own;
  const region = world.scopes.find((one) => one.name === `region ${name.split('.')[0]}`);
  return own.filter((one) => region !== undefined && world.settlements.isFollowed(one, region, world.nowUs));
}

/** Returns true if a validator may have forgotten what it signed. With over three validators, any restart may cause this. */
function mayHaveAmnesia(world: World, scope: Scope, machine: Machine): boolean {
  // A node discards its state when it leaves, and it may rejoin.
  if (hadOrder(world, machine, ['leave']) || mayHaveForgotten(world, machine)) return true;
  const held = decisionsOf(machine, scope);
  if (held !== null && wasAppointedEarlier(machine, held)) return true;
  const height = held?.archive.chain.height ?? 0;
  const heights = Array.from({ length: height }, (_, i) => i + 1);
  return (
    machine.startCount > 1 && heights.some((at) => world.settlements.votersOn(machine, scope, at).length > 3)
  );
}

/** Returns true if the node became a validator before it first stored the log. To the node, this looks like data loss. */
function wasAppointedEarlier({ node }: Machine, { archive, consensus, sinceBoot }: Governance): boolean {
  const seats = archive.chain.electorate;
  const isBefore = (boot: number): boolean => sinceBoot === null || boot < sinceBoot;
  return (
    consensus?.isWhole === false &&
    seats.some(({ validator, boot }) => validator === node.self && isBefore(boot))
  );
}

/** Returns true if the nodes in `own` form a quorum of the validator set known to the node `ahead`. */
function hasValidatorQuorum(world: World, scope: Scope, ahead: Machine, own: readonly Machine[]): boolean {
  const { electorate } = decisionsOf(ahead, scope)?.archive.chain ?? { electorate: [] };
  const there = flatMap(electorate, ({ validator: validatorNode }) => {
    const validator = worldPeerOf(world, ahead, validatorNode);
    return own.find(({ peer }) => peer === validator) ?? [];
  }).filter((machine) => !isSwamped(machine));
  // Operators who continue the log need only enough nodes that no operator on probation has (R8.2-12).
  if (scope.governance.recoverUs !== undefined) {
    const reserved = (decisionsOf(ahead, scope)?.archive.chain.rules.seats.length ?? 0) - electorate.length;
    if (areQuorum(own.filter((one) => !isSwamped(one)).length - reserved, electorate.length)) return true;
  }
  if (electorate.length > 3) return 3 * there.length > 2 * electorate.length;
  // With up to three validators, a validator that may have lost state must first hear from all the others.
  const areAll = there.length === electorate.length;
  const able = there.filter((machine) => areAll || !mayHaveAmnesia(world, scope, machine));
  return 2 * able.length > electorate.length;
}
