import type { Vouch } from '../../../core/schema/standing-documents.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { mayBeUnderrated, mayLackAttestations } from '../fault-model/attestations.ts';
import { VERIFIED, COMMUNITY } from '../support/constants.ts';
import { ownPeerOf } from '../support/node-conditions.ts';
import { hadOrder } from '../fault-model/orders.ts';

/** For each world: the nodes involved in vouches or audits. Null if any node may be. */
const spokenFor = new WeakMap<World, ReadonlySet<string> | null>();

/** Returns true if a node's cluster must give it exactly its attested trust level. */
export function hasFixedTrust(world: World, peer: number): boolean {
  return hasOnlyAttestedTrust(world, peer) && !mayBeUnderrated(world, world.machines[peer]);
}

/**
 * Returns true if a node has no part in a vouch, an audit, a demotion or a removal. Its attested level is then an upper
 * bound, even for a node with a wrong clock.
 */
export function hasOnlyAttestedTrust(world: World, peer: number): boolean {
  let spoken = spokenFor.get(world);
  if (spoken === undefined) {
    const { vouches = [], audits = [], malice: adversaries = [] } = world.scenario;
    const isCaptured = adversaries.some((role) => role.as === 'captured-voucher');
    spoken = isCaptured
      ? null
      : new Set([
          ...vouches.flatMap(({ by, subject }) => [by, subject]),
          ...audits.map(({ subject }) => subject),
        ]);
    spokenFor.set(world, spoken);
  }
  return (
    spoken !== null &&
    !spoken.has(world.machines[peer].spec.name) &&
    !wasDemoted(world, world.machines[peer]) &&
    !mayHaveRisen(world, world.machines[peer]) &&
    !mayNeedAudit(world, world.machines[peer]) &&
    // A board supplies no attestations for a node that a vote has removed.
    (world.boards === null || !world.writtenDecisions.wasRemoved(world.machines[peer], world.nowUs)) &&
    !mayLackAttestations(world, world.machines[peer])
  );
}

/** Returns true if the node holds an unexpired attestation by an attestor or by an operator in office. */
function isAttested({ boards, stepper }: World, machine: Machine): boolean {
  if (boards === null) return true;
  const { attestations, attestors, genesis } = machine.node.config;
  const { wallUs } = stepper.clockOf(machine);
  return attestations.some(
    ({ issuer, fromWallUs, untilWallUs }) =>
      [...attestors, ...genesis.operators].includes(issuer) && wallUs >= fromWallUs && wallUs < untilWallUs,
  );
}

/** Returns the lower of a node's claimed and attested trust levels (R4-4). */
export function trustOf({ machines }: World, peer: number): number {
  const { claimedTrust, attestedTrust } = machines[peer].spec;
  return Math.max(1, Math.min(claimedTrust, attestedTrust));
}

/** Returns true if the node has the level whatever happens to vouches and audits. A node that vouches too much loses its own. */
export function surelyHasTrust(world: World, peer: number, least: number): boolean {
  return least <= 1 || (hasFixedTrust(world, peer) && trustOf(world, peer) >= least);
}

/** Returns the trust level that a node must assume for itself: a valid level from an index node, or else the attested level. */
export function ownLevelOf(world: World, machine: Machine): number {
  const { reportedLevel, reportedUntilUs } = machine.node.presence;
  const ceiling = ceilingAppliedBy(world, machine, machine.peer);
  if (world.stepper.clockOf(machine).monoUs >= reportedUntilUs) {
    const needsAudit = mayNeedAudit(world, machine);
    if ((needsAudit || mayHaveRisen(world, machine)) && world.operators.isVerifiedAt(machine, machine))
      return VERIFIED;
    if (!isAttested(world, machine)) return 1;
    // A renewal can tell a node of its demotion before the ruling does.
    const { attestations, ruled } = machine.node.config;
    const granted = ruled?.get(machine.node.self)?.grant?.level ?? 1;
    const attested = Math.max(granted, ...attestations.map(({ level }) => level));
    return Math.min(trustOf(world, machine.peer), attested, ceiling, needsAudit ? COMMUNITY : VERIFIED);
  }
  return Math.min(Math.max(1, machine.spec.claimedTrust), reportedLevel, ceiling);
}

/** Returns the trust ceiling that a node has in memory for a peer. Guarantees use `ceilingKnownTo`. */
export function ceilingAppliedBy(world: World, machine: Machine, peer: number): number {
  return machine.node.config.ruled?.get(ownPeerOf(world, machine, peer))?.ceiling ?? VERIFIED;
}

/** Returns the node's latest due vouch for each subject, or none if its level is too low to vouch. */
export function latestVouchesOf(world: World, machine: Machine): readonly Vouch[] {
  const { vouches } = machine.node.config;
  if (
    vouches.length === 0 ||
    !isAttested(world, machine) ||
    Math.min(trustOf(world, machine.peer), ownLevelOf(world, machine)) < COMMUNITY
  )
    return [];
  const { wallUs } = world.stepper.clockOf(machine);
  const due = vouches.filter(({ fromWallUs }) => fromWallUs <= wallUs);
  return due.filter(
    (one) => !due.some(({ subject, version }) => subject === one.subject && version > one.version),
  );
}

/** Returns true if an operator has demoted the node in this run. Other nodes may not have learned of a later promotion. */
export function wasDemoted(world: World, machine: Machine): boolean {
  return hadOrder(world, machine, ['demote']);
}

/** Returns true if the node has been audited or attested as verified during this run. */
export function wasVerified(world: World, machine: Machine): boolean {
  return hadOrder(world, machine, ['verify']);
}

/** Returns true if a `verify` order may have raised the node from community to verified. `AuditCheck` checks that step. */
export function mayHaveRisen(world: World, machine: Machine): boolean {
  const { attestedTrust, claimedTrust } = machine.spec;
  return attestedTrust < VERIFIED && claimedTrust === VERIFIED && wasVerified(world, machine);
}

/**
 * Returns true if a verified node's cluster may require audits. Its next attestation from the board then grants only
 * community trust (R8.1-4). `AuditCheck` checks that step.
 */
function mayNeedAudit({ boards, scenario, nowUs }: World, { spec, cluster }: Machine): boolean {
  if (boards === null || spec.attestedTrust < VERIFIED) return false;
  return (scenario.clusters[cluster].governance?.proposals ?? []).some(
    ({ atUs, changes }) =>
      atUs <= nowUs && changes.some(({ what, value }) => what === 'audits' && value === 1),
  );
}

export { ceilingKnownTo } from '../fault-model/written-rulings.ts';
