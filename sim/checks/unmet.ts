import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { isCovered, mayRegress } from '../invariants/invariant.ts';
import {
  countAhead,
  findDue,
  isLoadedAt,
  maySeed,
  memoryFor,
} from '../invariants/models/expected-versions.ts';
import { hasRoomFor } from '../invariants/models/disk-space.ts';
import { countCopies, lastSafeWrite } from '../invariants/pods/replication/replica-counts.ts';
import { mayLackPolicies } from '../invariants/pods/replication/record-order.ts';
import { mayBeOver } from '../invariants/pods/policy/retention-period.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { ALIVE, SUSPECT } from '../../core/membership/member.ts';
import type { Now } from '../../core/kernel/time.ts';
import { READY } from '../../core/node/node-state.ts';
import { readClock } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import { nameRequest } from '../base/names.ts';
import { arePeered } from './peered.ts';
import { missingDecisions } from './unmet-decisions.ts';
import type { GoalName } from '../scenario/resolved-expectations.ts';
import type { UserRequest } from '../people/users.ts';
import type { World } from '../world/world.ts';
import { ownPeerOf, worldPeerOf } from '../invariants/support/node-conditions.ts';
import { flatMap } from '../invariants/support/lists.ts';

/** What is still owed to some nodes, a line each; nothing: the goal is reached. */
export type FindUnmet = (world: World, machines: readonly Machine[]) => string[];

/** What each goal of a scenario comes to. */
export const FIND_UNMET: Readonly<Record<GoalName, FindUnmet>> = {
  'nodes-ready': (_world, machines) =>
    flatMap(machines.filter(isLive), ({ node, spec }) =>
      node.phase === READY ? [] : [`${spec.name} is not ready`],
    ),
  'live-nodes-listed': unmetByIndexNodes,
  'directories-converge': unmetByTwins,
  'membership-agrees': unmetByMembers,
  'sessions-up': unmetByBridges,
  'pods-replicated': unmetByPodHosts,
  'clusters-discovered': unmetByDirectories,
  'versions-converge': unmetByModels,
  'decisions-made': (world, machines) => missingDecisions(world, membersOf(world, machines)),
  'bills-paid': (world, machines) => {
    const clusters = new Set(machines.map(({ cluster }) => cluster));
    const own = world.treasurers.list.filter(({ cluster }) => clusters.has(cluster));
    return flatMap(own, ({ billing }) =>
      billing.accounts
        .filter(({ owesMicros }) => owesMicros > 0)
        .map(({ payer, owesMicros }) => `${world.identities.names[payer.user]} owes ${owesMicros} micros`),
    );
  },
  'requests-ended': (world, machines) => {
    const clusters = new Set(machines.map(({ cluster }) => cluster));
    return world.users.requests
      .filter((request) => isOverdue(world, request) && clusters.has(request.cluster))
      .map(
        (request) =>
          `request ${nameRequest(request)}, asked at ${request.askedUs} µs, is open beyond its deadline`,
      );
  },
};

/** Users give up so long after the deadline; a second more is for looking at the clock. */
const PATIENCE_US = 9_000_000;

/** Whether a request is open when its user should have given up long ago. A stream may last for ten minutes after its first piece. */
export function isOverdue(world: World, { code, askedUs, want, firstTokenUs }: UserRequest): boolean {
  const dueUs = firstTokenUs === null ? askedUs + want.timeLeftUs : firstTokenUs + MAX_STREAM_US;
  return code < 0 && world.nowUs > dueUs + PATIENCE_US;
}

export function isLive({ isUp, pauses }: Machine): boolean {
  return isUp && pauses === 0;
}

/** Whether a node belongs to its cluster now, and is not on its way out: told to join meanwhile, it goes all the same. */
export function isMember({ operators }: World, machine: Machine): boolean {
  return operators.isMember(machine) && (machine.node.affiliation?.leaving ?? null) === null;
}

function membersOf(world: World, machines: readonly Machine[]): Machine[] {
  return machines.filter((machine) => isLive(machine) && isMember(world, machine));
}

function unmetByIndexNodes(world: World, machines: readonly Machine[]): string[] {
  const live = membersOf(world, machines);
  return flatMap(live, (machine) => {
    const { node, spec, cluster } = machine;
    if (node.index === null) return [];
    const { directory } = node.index;
    const listed = new Set(
      directory.slots().map((slot) => worldPeerOf(world, machine, directory.at(slot).manifest.id)),
    );
    return live
      .filter((other) => other.cluster === cluster && !listed.has(other.peer))
      .map((other) => `${spec.name} does not list ${other.spec.name}`);
  });
}

/** R5.2-2: that members who are up know one another, and none who is down as live. */
function unmetByMembers(world: World, machines: readonly Machine[]): string[] {
  const lines: string[] = [];
  for (const machine of membersOf(world, machines)) {
    const { node, spec, cluster } = machine;
    if (node.membership === null) continue;
    const { table } = node.membership;
    for (const other of machines) {
      if (other.cluster !== cluster || other === machine || !isMember(world, other)) continue;
      const row = table.find(ownPeerOf(world, machine, other.peer));
      const state = row < 0 ? -1 : table.stateAt(row);
      if (isLive(other) && state !== ALIVE)
        lines.push(`${spec.name} does not know ${other.spec.name} as alive`);
      if (!other.isUp && (state === ALIVE || state === SUSPECT))
        lines.push(`${spec.name} thinks ${other.spec.name} is alive`);
    }
  }
  return lines;
}

/** R3-2: of two index nodes of a cluster, that the second lists a node in the version in which the first does. */
function unmetByTwins(world: World, machines: readonly Machine[]): string[] {
  const live = membersOf(world, machines);
  return flatMap(
    live.filter(({ node }) => node.index !== null),
    (first) => {
      const twin = live.find(
        (other) => other.cluster === first.cluster && other.index > first.index && other.node.index !== null,
      );
      if (twin === undefined) return [];
      const [here, there] = [versionsOf(world, first), versionsOf(world, twin)];
      return flatMap(live, ({ peer, cluster, spec }) => {
        if (cluster !== first.cluster || here.get(peer) === there.get(peer)) return [];
        const say = (versions: Map<Peer, string>): string => versions.get(peer) ?? 'not at all';
        return [`${first.spec.name} lists ${spec.name} ${say(here)}, ${twin.spec.name} ${say(there)}`];
      });
    },
  );
}

/** What an index node lists, by the world's numbers. */
function versionsOf({ identities }: World, { node }: Machine): Map<Peer, string> {
  return new Map(
    node
      .index!.directory.members()
      .map(({ manifest, version, isQuarantined }) => [
        identities.peerOf(node.pure.idOf(manifest.id)),
        `in version ${version.epoch}.${version.version}${isQuarantined ? ', quarantined' : ''}`,
      ]),
  );
}

function unmetByBridges(world: World, machines: readonly Machine[]): string[] {
  const live = membersOf(world, machines).filter(({ node }) => node.bridge !== null);
  const now: Now = { monoUs: 0, wallUs: 0 };
  return flatMap(live, (machine) => {
    const { node, spec, clock } = machine;
    readClock(clock, world.nowUs, now);
    const heard = new Set<number>();
    for (const { peer, lastHeardUs } of node.bridge!.sessions.sessions) {
      const isUp = lastHeardUs > 0 && now.monoUs - lastHeardUs < node.config.parameters.sessionSilentUs;
      if (isUp) heard.add(worldPeerOf(world, machine, peer));
    }
    return live
      .filter((other) => !heard.has(other.peer) && arePeered(world, spec.cluster, other.spec.cluster))
      .map((other) => `${spec.name} does not hear ${other.spec.name}`);
  });
}

/** Records go through so many bridges, by default. */
const HOPS = 3;

/** Each bridge owes its list the clusters that news can reach it from, over bridges that are up. */
function unmetByDirectories(world: World, machines: readonly Machine[]): string[] {
  const live = membersOf(world, machines).filter(({ node }) => node.bridge !== null);
  const clusters = [...new Set(live.map(({ spec }) => spec.cluster))];
  return flatMap(live, ({ node, spec }) => {
    const { entries } = node.bridge!.directory;
    const listed = new Set([...entries.values()].map(({ record }) => record.genesis.cluster));
    if (clusters.every((name) => listed.has(name))) return [];
    let near = new Set([spec.cluster]);
    for (let hop = 0; hop < HOPS; hop++)
      near = new Set(
        clusters.filter((name) => [...near].some((one) => one === name || arePeered(world, one, name))),
      );
    return [...near]
      .filter((name) => !listed.has(name))
      .map((name) => `${spec.name} has not heard of ${name}`);
  });
}

/** R6.1-6: that the last safe write of a pod lies on three disks of hosts that are up, or as many as may have it. */
function unmetByPodHosts(world: World, machines: readonly Machine[]): string[] {
  // A host in quarantine neither sends nor takes copies. `pods-quarantined` checks that it does not stay there needlessly.
  const members = membersOf(world, machines).filter(({ node }) => node.pods?.isQuarantined !== true);
  return flatMap(world.podOwners.pods, (pod) => {
    const write = lastSafeWrite(pod);
    if (write === null || pod.deletedUs < Infinity || mayBeOver(world, pod)) return [];
    if (mayLackPolicies(world, world.podOwners.clusterOf(pod.owner), members)) return [];
    const copies = countCopies(world, members, pod, write);
    // Whether it may be lost is another promise, `writes-survive`: here there is nobody to copy it from.
    if (copies === null || copies.holders === 0 || copies.holders >= copies.least) return [];
    return [`pod ${pod.name} lies on ${copies.holders} disks of hosts that are up, of ${copies.least}`];
  });
}

/**
 * R7.2-2: the nodes of a cluster that follow a model and may have it run one version of it, whole and not on trial. Which one the
 * world knows: what the publisher points at last; or, if that one may fail its trial, or is withdrawn by now, any that is not.
 */
function unmetByModels(world: World, machines: readonly Machine[]): string[] {
  const { library, scenario, nowUs, rollouts } = world;
  if (library === null) return [];
  const isWithdrawn = (id: string): boolean => nowUs >= (rollouts.withdrawn.get(id) ?? Infinity);
  return flatMap(scenario.models, ({ name, moves, requiredMemoryBytes }) => {
    if (moves === undefined) return [];
    const pointed = rollouts.pointedAt(name);
    const isGood = pointed.failsPpm === 0 && pointed.slowPpm <= 1_000_000 && !isWithdrawn(pointed.id);
    const isSound = isGood && isHeldWhole(world, pointed.id);
    const first = new Map<string, string>();
    const isInReach = (cluster: number): boolean => isWithinReach(world, cluster, pointed.id);
    return flatMap(membersOf(world, machines), (machine) => {
      const { node, spec, cluster } = machine;
      const { wantedModels = [], region } = spec;
      const mayHave =
        wantedModels.includes(name) &&
        !rollouts.isRemoved(spec.name, name) &&
        isCovered(region, moves.regions) &&
        memoryFor(world, machine) >= requiredMemoryBytes &&
        [pointed.id, rollouts.previousOf(name)].every(
          (id) => node.models === null || hasRoomFor(machine, id),
        );
      // Until then there may be no room for another version in its accelerator.
      if (!mayHave || countOldJobs(world, machine) > 0) return [];
      // Those that the publisher has told may have crashed before they could pass it on.
      const isTold = (one: Machine): boolean =>
        one.cluster === cluster &&
        one.node.models?.registry.channels.get(name)?.sequence === rollouts.sequenceOf(name);
      if (rollouts.sequenceOf(name) > 1 && !membersOf(world, machines).some(isTold)) return [];
      const current = node.models?.currents.get(name);
      // A backup may be from between its removal and the order to have it again.
      if (current?.isWanted === false && mayRegress(world, spec.name)) return [];
      const id = current?.id ?? '';
      const runs = library.find(id);
      const mayRun = world.settlements.mayRun(machine, name, pointed.id, nowUs);
      const verdictOn = (of: string) => node.models?.registry.verdicts.get(of)?.isGood;
      // Whether whoever found it bad was right is another promise, `versions-tried`: its accelerator may have failed, or the one before was faster.
      const isDue = isSound && mayRun && verdictOn(pointed.id) !== false;
      const isToBeHad = isDue && (isInReach(cluster) || isRunBeside(world, machine, name));
      // A trial waits for the memory of a model that people are asking for.
      const isBusy = node.compute?.jobs.some(({ want }) => want.model !== name) === true;
      if (current?.isTrial === true && isBusy && !isLoadedAt(machine, id)) return [];
      if (runs === undefined ? isToBeHad : current?.isTrial === true)
        return [
          `${spec.name} runs no version of ${name} for good, ${describePull(world, machine, pointed.id)}`,
        ];
      if (runs === undefined) return [];
      if (isDue && id !== pointed.id && waitsForOthers(world, machine, machines, name)) return [];
      const label = `${spec.name} runs ${name} in version ${runs.version}`;
      const isKnownGone = isWithdrawn(id) && node.models!.registry.withdrawals.has(id);
      if (isDue ? id !== pointed.id && isInReach(cluster) : isKnownGone) {
        const isPulling = node.models!.pull?.id === pointed.id;
        return [
          isPulling ? `${label}, and pulls the next, ${describePull(world, machine, pointed.id)}` : label,
        ];
      }
      if (verdictOn(id) === false) return [`${label}, which was found bad`];
      // If what is pointed at is bad nodes come to what was there before, and only if they know it to be good.
      const due = findDue(world, machine, name, id);
      const isAgreed = due === pointed.id || (due === rollouts.previousOf(name) && verdictOn(due) === true);
      const isComing = isDue && isInReach(cluster);
      if (!isComing && !(isAgreed && isHeldWhole(world, due) && isWithinReach(world, cluster, due)))
        return [];
      const other = first.get(spec.cluster);
      if (other === undefined) first.set(spec.cluster, id);
      return other === undefined || other === id ? [] : [`${label}, others of ${spec.cluster} another`];
    });
  });
}

/** Whether others that run the model are to try the next version first, and may be out of its reach still: each is given long for that. */
function waitsForOthers(world: World, machine: Machine, core: readonly Machine[], model: string): boolean {
  const { scenario, identities, machines, nowUs } = world;
  const waitUs = countAhead(world, machine) * scenario.parameters.canaryWaitUs;
  if (nowUs >= (scenario.calm?.fromUs ?? 0) + waitUs) return false;
  return machines.some(
    (other) =>
      other.cluster === machine.cluster &&
      isLive(other) &&
      !core.includes(other) &&
      (other.node.models?.currents.get(model)?.id ?? '') !== '' &&
      identities.rank(other.peer) < identities.rank(machine.peer),
  );
}

/** Jobs that an accelerator has begun before the calm: however slow it was then, it brings them to their end. */
export function countOldJobs({ scenario, nowUs }: World, { node, clock }: Machine): number {
  const { calm } = scenario;
  if (calm === undefined || calm.fromUs === null) return 0;
  const now: Now = { monoUs: 0, wallUs: 0 };
  readClock(clock, nowUs, now);
  const begunUs = now.monoUs - (nowUs - calm.fromUs);
  return (
    node.compute?.jobs.filter(({ isStarted, startedUs }) => isStarted && startedUs < begunUs).length ?? 0
  );
}

/** How far a pull has come. Bridges have to have all of what comes over a border before they hand it on. */
export function describePull({ machines }: World, machine: Machine, id: string): string {
  const countAt = ({ node }: Machine, of = id): number =>
    node.models?.held.get(of)?.pages.reduce((sum, page) => sum + (page?.count ?? 0), 0) ?? 0;
  // They fetch one version after the other.
  const passedAt = (one: Machine): number =>
    [...new Set([id, one.node.models?.pull?.id ?? id])].reduce((sum, of) => sum + countAt(one, of), 0);
  const bridges = machines.filter((one) => one !== machine && one.node.bridge !== null);
  return `${countAt(machine)} chunks so far, ${bridges.reduce((sum, one) => sum + passedAt(one), 0)} at bridges`;
}

/** Whether the peerings of a cluster are as they were from the start. */
export function hasFirstPeerings(world: World, cluster: number): boolean {
  const { scenario, peerings, nowUs } = world;
  const { name } = scenario.clusters[cluster];
  const isCut = (other: string): boolean =>
    peerings.inForce(name, other, nowUs) !== undefined && !arePeered(world, name, other);
  return (
    scenario.orders?.some((order) => 'between' in order && order.between.includes(name)) !== true &&
    !scenario.clusters.some((other) => isCut(other.name))
  );
}

/** Whether a version can come to a cluster: somebody there may hand it out, or a neighbour that has always exported it. */
export function isWithinReach(world: World, cluster: number, id: string): boolean {
  const { scenario, machines, peerings, nowUs } = world;
  const { name } = scenario.clusters[cluster];
  const { model, entry } = world.library!.find(id)!;
  const mayHand = (one: Machine): boolean =>
    isLive(one) && maySeed(world, one) && isCovered(one.spec.region, entry.regions);
  const hasIt = ({ node }: Machine): boolean =>
    node.models?.held
      .get(id)
      ?.pages.every((page) => page !== null && page.count === page.hashes.hashes.length) === true;
  const hasBridge = (of: number): boolean =>
    machines.some(
      (one) =>
        one.cluster === of &&
        one.node.bridge !== null &&
        mayHand(one) &&
        one.node.models !== null &&
        hasRoomFor(one, id),
    );
  const isExported = (holder: Machine): boolean => {
    const peering = peerings.inForce(name, holder.spec.cluster, nowUs);
    const exports = peering?.exports[peering.between.indexOf(holder.spec.cluster)] ?? [];
    return (exports.includes('*') || exports.includes(model)) && hasBridge(holder.cluster);
  };
  const isOpen = hasFirstPeerings(world, cluster) && hasBridge(cluster);
  return machines.some(
    (one) => hasIt(one) && mayHand(one) && (one.cluster === cluster || (isOpen && isExported(one))),
  );
}

/** Whether another node of its cluster runs a version of a model that is not withdrawn: who runs none can have that. */
function isRunBeside({ machines, rollouts, nowUs }: World, machine: Machine, name: string): boolean {
  return machines.some((other) => {
    const id = other.node.models?.currents.get(name)?.id ?? '';
    const isBeside = other !== machine && other.cluster === machine.cluster && isLive(other);
    // A node installs what is pointed at, or what was before.
    const isNamed =
      id === rollouts.previousOf(name) || id === machine.node.models?.registry.channels.get(name)?.id;
    return isBeside && isNamed && id !== '' && nowUs < (rollouts.withdrawn.get(id) ?? Infinity);
  });
}

/**
 * Whether an honest member that is up, and after a storm one of the core, has all of a version where it may: a publisher may point at one that everybody
 * has erased.
 * @param within a cluster; else any
 */
export function isHeldWhole(world: World, id: string, within: number | null = null): boolean {
  const { machines, scenario, library } = world;
  const core = scenario.calm?.settled?.core;
  return machines.some(
    (machine) =>
      isLive(machine) &&
      isMember(world, machine) &&
      (within === null || machine.cluster === within) &&
      machine.adversary === null &&
      isCovered(machine.spec.region, library!.find(id)!.entry.regions) &&
      core?.includes(machine.spec.name) !== false &&
      machine.node.models?.held.get(id)?.isWhole === true,
  );
}
