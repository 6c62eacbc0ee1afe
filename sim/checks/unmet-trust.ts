import { COMMUNITY } from '../invariants/support/constants.ts';
import { latestVouchesOf, ceilingAppliedBy } from '../invariants/trust/attested-trust.ts';
import { ownPeerOf, worldPeerOf } from '../invariants/support/node-conditions.ts';
import { auditsOf } from '../invariants/trust/trust-history.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { arePeered } from './reachable-clusters.ts';
import { flatMap, flatten } from '../invariants/support/lists.ts';
import { isLive, isMember } from '../invariants/fault-model/recovery.ts';

/** Checks that every index node has each member's latest vouches and audits, and the other index nodes' evidence (R8.1-3, R3-2). */
export function missingTestimony(world: World, machines: readonly Machine[]): string[] {
  const { vouches, audits, malice: adversaries } = world.scenario;
  if (vouches === undefined && audits === undefined && adversaries === undefined) return [];
  const members = machines.filter((machine) => isLive(machine) && isMember(world, machine));
  return flatMap(members, (machine) =>
    machine.node.index === null
      ? []
      : flatMap(members, (other) =>
          other.cluster === machine.cluster
            ? [...missingFrom(world, machine, other), ...missingFromTwin(world, machine, other)]
            : [],
        ),
  );
}

/** Returns the testimony that an index node has from a peer, or null if its table is full. */
function testimonyOf(world: World, machine: Machine, speaker: number) {
  const { index, config } = machine.node;
  const spoken = index!.trustLog?.speakers.get(ownPeerOf(world, machine, speaker));
  const isFull = (index!.trustLog?.speakers.size ?? 0) >= config.parameters.maxSpeakers;
  return spoken ?? (isFull ? null : { vouches: [], audits: [] });
}

function missingFrom(world: World, machine: Machine, speaker: Machine): string[] {
  const spoken = testimonyOf(world, machine, speaker.peer);
  if (spoken === null) return [];
  const isSilent =
    spoken.audits.length < auditsOf(world, speaker.spec).length ||
    latestVouchesOf(world, speaker).some(
      (word) =>
        !holds(world, machine, spoken.vouches, worldPeerOf(world, speaker, word.subject), word.version),
    );
  return isSilent
    ? [`${machine.spec.name} lacks the latest vouches or audits from ${speaker.spec.name}`]
    : [];
}

function missingFromTwin(world: World, machine: Machine, twin: Machine): string[] {
  const { index } = twin.node;
  if (index === null || twin === machine) return [];
  const lacks = (what: string, peer: number): string =>
    `${machine.spec.name} lacks ${what} ${world.identities.names[peer]}, which ${twin.spec.name} has`;
  const lines: string[] = [];
  const { evidence, directory } = machine.node.index!;
  for (const culprit of index.evidence.keys()) {
    const peer = worldPeerOf(world, twin, culprit);
    const own = ownPeerOf(world, machine, peer);
    if (index.directory.has(culprit) && directory.has(own) && !evidence.has(own))
      lines.push(lacks('the evidence against', peer));
  }
  const { wallUs } = world.stepper.clockOf(machine);
  for (const [speaker, { attestations, vouches }] of index.trustLog?.speakers ?? []) {
    // An index node accepts no vouches from a node whose attestations have expired.
    if (attestations.length > 0 && attestations.every(({ untilWallUs }) => untilWallUs <= wallUs)) continue;
    const peer = worldPeerOf(world, twin, speaker);
    const own = testimonyOf(world, machine, peer)?.vouches;
    if (own === undefined) continue;
    if (
      vouches.some(
        ({ subject, version }) => !holds(world, machine, own, worldPeerOf(world, twin, subject), version),
      )
    )
      lines.push(lacks('the vouches of', peer));
  }
  return lines;
}

function holds(
  world: World,
  machine: Machine,
  vouches: readonly { readonly subject: number; readonly version: number }[],
  subject: number,
  version: number,
): boolean {
  const own = ownPeerOf(world, machine, subject);
  return vouches.some((one) => one.subject === own && one.version >= version);
}

/** Checks that members have the latest ruling of each operator and auditor, and that peered bridges know its effect (R8.1-5). */
export function missingRulings(world: World, machines: readonly Machine[]): string[] {
  if (machines.every((machine) => machine.node.features.rulings === null)) return [];
  const members = machines.filter(
    (one) => isLive(one) && isMember(world, one) && one.node.membership !== null,
  );
  const dates = members.map(datesOfRulings);
  const latest = new Map(flatMap(dates, (own) => [...own]).sort(([, left], [, right]) => left - right));
  return flatMap(members, (machine, i) => {
    const { cluster, spec, node } = machine;
    const isBehind = [...latest].some(
      ([key, wallUs]) => key.startsWith(`${cluster} `) && dates[i].get(key) !== wallUs,
    );
    const misjudged = flatMap(node.bridge?.sessions.sessions ?? [], ({ peer }) => {
      const other = world.machines[worldPeerOf(world, machine, peer)];
      if (!members.includes(other) || other.node.config.ruled?.has(other.node.self) !== true) return [];
      const isReported = machine.node.features.rulings?.reports.get(peer)?.demoted.includes(peer);
      const isRight = isReported === ceilingAppliedBy(world, other, other.peer) < COMMUNITY;
      return isRight || !arePeered(world, spec.cluster, other.spec.cluster)
        ? []
        : `${spec.name} lacks the latest trust report of ${other.spec.name}`;
    });
    return isBehind ? [`${spec.name} lacks a ruling that another member has`] : misjudged;
  });
}

/** Keyed by cluster, issuer and subject. */
function datesOfRulings(machine: Machine): Map<string, number> {
  const { pure, config } = machine.node;
  return new Map(
    flatten(machine.node.features.rulings?.rulings.values() ?? [])
      .filter(({ issuer, audit }) =>
        audit ? config.decided?.auditors?.get(issuer) === true : config.genesis.operators.includes(issuer),
      )
      .map(({ issuer, subject, wallUs }) => [
        `${machine.cluster} ${pure.idOf(issuer)} ${pure.idOf(subject)}`,
        wallUs,
      ]),
  );
}
