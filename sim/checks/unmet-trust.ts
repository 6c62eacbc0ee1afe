import { latestVouchesOf } from '../invariants/trust/attested-trust.ts';
import { ownPeerOf, worldPeerOf } from '../invariants/support/node-conditions.ts';
import { auditsOf } from '../invariants/trust/trust-history.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { isLive, isMember } from './unmet.ts';
import { flatMap } from '../invariants/support/lists.ts';

/** Checks that every index node has each member's latest vouches and audits, and the other index nodes' evidence (R8.1-3, R3-2). */
export function missingTestimony(world: World, machines: readonly Machine[]): string[] {
  const { vouches, audits, malice } = world.scenario;
  if (vouches === undefined && audits === undefined && malice === undefined) return [];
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
  const spoken = index!.book?.speakers.get(ownPeerOf(world, machine, speaker));
  const isFull = (index!.book?.speakers.size ?? 0) >= config.parameters.maxSpeakers;
  return spoken ?? (isFull ? null : { vouches: [], audits: [] });
}

function missingFrom(world: World, machine: Machine, speaker: Machine): string[] {
  const spoken = testimonyOf(world, machine, speaker.peer);
  if (spoken === null) return [];
  const isUnheard =
    spoken.audits.length < auditsOf(world, speaker.spec).length ||
    latestVouchesOf(world, speaker).some(
      (word) =>
        !holds(world, machine, spoken.vouches, worldPeerOf(world, speaker, word.subject), word.version),
    );
  return isUnheard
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
  for (const [speaker, { vouches }] of index.book?.speakers ?? []) {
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
