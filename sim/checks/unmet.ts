import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { wasRolledBack } from '../invariants/fault-model/history.ts';
import { isCovered } from '../invariants/support/invariant.ts';
import {
  countAhead,
  findDue,
  isLoadedAt,
  maySeed,
  memoryFor,
} from '../invariants/models/expected-versions.ts';
import { hasRoomFor } from '../invariants/models/disk-space.ts';
import { countCopies, writesSinceSafe } from '../invariants/pods/support/replica-counts.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { ALIVE, SUSPECT } from '../../core/membership/member.ts';
import type { Now } from '../../core/kernel/time.ts';
import { READY } from '../../core/node/node-state.ts';
import { readClock } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import { nameRequest } from '../base/names.ts';
import { arePeered, canConnect } from './reachable-clusters.ts';
import { missingDecisions } from './unmet-decisions.ts';
import type { GoalName } from '../scenario/expect/resolved-expectations.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';
import { ownPeerOf, worldPeerOf } from '../invariants/support/node-conditions.ts';
import { flatMap } from '../invariants/support/lists.ts';
import { mayBeExpired } from '../invariants/fault-model/replicas.ts';
import { mayLackPolicies } from '../invariants/fault-model/pod-hosts.ts';
import {
  isLive,
  isMember,
  membersOf,
  countOldJobs,
  isAvailableHost,
} from '../invariants/fault-model/recovery.ts';
import { hasPeeringOrder } from '../invariants/fault-model/orders.ts';

/** Returns one line per unmet condition on these nodes. An empty list means that the goal is reached. */
export type FindUnmet = (world: World, machines: readonly Machine[]) => string[];

export const FIND_UNMET: Readonly<Record<GoalName, FindUnmet>> = {
  'nodes-ready': (_world, machines) =>
    flatMap(machines.filter(isLive), ({ node, spec }) =>
      node.phase === READY ? [] : [`${spec.name} is not ready`],
    ),
  'live-nodes-listed': unmetByIndexNodes,
  'directories-converge': unmetByIndexPairs,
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
    return world.users.log.recent
      .filter((request) => isOverdue(world, request) && clusters.has(request.cluster))
      .map(
        (request) =>
          `request ${nameRequest(request)}, sent at ${request.askedUs} µs, is still open after its deadline`,
      );
  },
};

/** The time past a deadline after which users time out, plus one second of slack. */
const CLIENT_GRACE_US = 9_000_000;

/** Returns true if a request is still open long after its timeout. A stream may last ten minutes after its first piece. */
function isOverdue(world: World, { code, askedUs, want, firstTokenUs }: UserRequest): boolean {
  const dueUs = firstTokenUs === null ? askedUs + want.timeLeftUs : firstTokenUs + MAX_STREAM_US;
  return code < 0 && world.nowUs > dueUs + CLIENT_GRACE_US;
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

/** Checks that running members see each other as alive, and do not see crashed nodes as alive (R5.2-2). */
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
        lines.push(`${spec.name} does not see ${other.spec.name} as alive`);
      if (!other.isUp && (state === ALIVE || state === SUSPECT))
        lines.push(`${spec.name} thinks ${other.spec.name} is alive`);
    }
  }
  return lines;
}

/** Checks that the index nodes of a cluster list the same manifest version for each node (R3-2). */
function unmetByIndexPairs(world: World, machines: readonly Machine[]): string[] {
  const live = membersOf(world, machines);
  return flatMap(
    live.filter(({ node }) => node.index !== null),
    (first) => {
      const twin = live.find(
        (other) => other.cluster === first.cluster && other.index > first.index && other.node.index !== null,
      );
      if (twin === undefined) return [];
      const here = versionsOf(world, first);
      const there = versionsOf(world, twin);
      return flatMap(live, ({ peer, cluster, spec }) => {
        if (cluster !== first.cluster || here.get(peer) === there.get(peer)) return [];
        const say = (versions: Map<Peer, string>): string => versions.get(peer) ?? 'not at all';
        return [`${first.spec.name} lists ${spec.name} ${say(here)}, ${twin.spec.name} ${say(there)}`];
      });
    },
  );
}

/** Returns an index node's manifest versions, keyed by the world's peer numbers. */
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
    const received = new Set<number>();
    for (const { peer, lastHeardUs } of node.bridge!.sessions.sessions) {
      const isUp = lastHeardUs > 0 && now.monoUs - lastHeardUs < node.config.parameters.sessionSilentUs;
      if (isUp) received.add(worldPeerOf(world, machine, peer));
    }
    return live
      .filter(
        (other) => !received.has(other.peer) && canConnect(world, live, spec.cluster, other.spec.cluster),
      )
      .map((other) => `${spec.name} has no session with ${other.spec.name}`);
  });
}

/** Default hop limit for cluster records. */
const HOPS = 3;

/** Checks that each bridge lists all clusters that are reachable within the hop limit over running bridges. */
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
        clusters.filter((name) =>
          [...near].some((one) => one === name || canConnect(world, live, one, name)),
        ),
      );
    return [...near]
      .filter((name) => !listed.has(name))
      .map((name) => `${spec.name} has not discovered ${name}`);
  });
}

/** Checks that a pod's last safe write, or a later one, has three replicas on running hosts, or as many as are allowed (R6.1-6). */
function unmetByPodHosts(world: World, machines: readonly Machine[]): string[] {
  const members = machines.filter((one) => isAvailableHost(world, one, machines));
  return flatMap(world.podOwners.pods, (pod) => {
    const writes = writesSinceSafe(pod);
    if (writes.length === 0 || pod.deletedUs < Infinity || mayBeExpired(world, pod)) return [];
    if (mayLackPolicies(world, world.podOwners.clusterOf(pod.owner), members)) return [];
    const copies = countCopies(world, members, pod, writes);
    // With no intact replica left, repair is impossible. `writes-survive` checks whether the loss was acceptable.
    const key = `pod/${pod.id}`;
    if (world.machines.every(({ disk }) => !disk.records.has(key) || disk.isRotten(key))) return [];
    if (copies === null || copies.holders === 0 || copies.holders >= copies.least) return [];
    return [`pod ${pod.name} has ${copies.holders} replicas on running hosts, expected ${copies.least}`];
  });
}

/**
 * Checks that all eligible nodes of a cluster that follow a model run the same complete version, past its trial
 * (R7.2-2).
 *
 * That version must be the publisher's latest. If the latest may fail its trial or is withdrawn, any version that is
 * not withdrawn is accepted.
 */
function unmetByModels(world: World, machines: readonly Machine[]): string[] {
  const { library, scenario, nowUs, rollouts } = world;
  if (library === null) return [];
  const isWithdrawn = (id: string): boolean => nowUs >= (rollouts.withdrawn.get(id) ?? Infinity);
  return flatMap(scenario.models, ({ name, moves, requiredMemoryBytes }) => {
    if (moves === undefined) return [];
    const pointed = rollouts.pointedAt(name);
    const isGood = pointed.failsPpm === 0 && pointed.slowPpm <= 1_000_000 && !isWithdrawn(pointed.id);
    const isSound = isGood && hasCompleteCopy(world, pointed.id);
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
      // While old jobs run, the accelerator may lack the memory for another version.
      if (!mayHave || countOldJobs(world, machine) > 0) return [];
      // The nodes that the publisher notified may have crashed before forwarding the release.
      const isInformed = (one: Machine): boolean =>
        one.cluster === cluster &&
        one.node.models?.registry.channels.get(name)?.sequence === rollouts.sequenceOf(name);
      if (rollouts.sequenceOf(name) > 1 && !membersOf(world, machines).some(isInformed)) return [];
      const current = node.models?.currents.get(name);
      // A restored backup may date from between the model's removal and the order to reinstall it.
      if (current?.isWanted === false && wasRolledBack(machine)) return [];
      const id = current?.id ?? '';
      const runs = library.find(id);
      const mayRun = world.settlements.mayRun(machine, name, pointed.id, nowUs);
      const verdictOn = (of: string) => node.models?.registry.verdicts.get(of)?.isGood;
      // A node may reject a good version, e.g. if its accelerator failed. `versions-tried` checks those verdicts.
      const isDue = isSound && mayRun && verdictOn(pointed.id) !== false;
      const isToBeHad = isDue && (isInReach(cluster) || isRunInCluster(world, machine, name));
      // A trial waits while another model that is in use occupies the memory.
      const isBusy = node.compute?.jobs.some(({ want }) => want.model !== name) === true;
      if (current?.isTrial === true && isBusy && !isLoadedAt(machine, id)) return [];
      if (runs === undefined ? isToBeHad : current?.isTrial === true)
        return [
          `${spec.name} has no confirmed version of ${name}, ${describePull(world, machine, pointed.id)}`,
        ];
      if (runs === undefined) return [];
      if (isDue && id !== pointed.id && waitsForOthers(world, machine, machines, name)) return [];
      const label = `${spec.name} runs ${name} in version ${runs.version}`;
      const isKnownGone = isWithdrawn(id) && node.models!.registry.withdrawals.has(id);
      if (isDue ? id !== pointed.id && isInReach(cluster) : isKnownGone) {
        const isPulling = node.models!.pull?.id === pointed.id;
        return [
          isPulling
            ? `${label} and is still pulling the next, ${describePull(world, machine, pointed.id)}`
            : label,
        ];
      }
      if (verdictOn(id) === false) return [`${label}, which failed its trial`];
      // If the latest version is bad, nodes fall back to the previous one, but only if they know that it is good.
      const due = findDue(world, machine, name, id);
      const isAgreed =
        (due === pointed.id && mayRun) || (due === rollouts.previousOf(name) && verdictOn(due) === true);
      const isComing = isDue && isInReach(cluster);
      if (!isComing && !(isAgreed && hasCompleteCopy(world, due) && isWithinReach(world, cluster, due)))
        return [];
      const other = first.get(spec.cluster);
      if (other === undefined) first.set(spec.cluster, id);
      return other === undefined || other === id
        ? []
        : [`${label}, but other nodes in ${spec.cluster} run a different version`];
    });
  });
}

/** Returns true if the node may still be waiting for earlier canaries to try a version. Those nodes may be unreachable. */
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

/** Describes a download's progress, including at bridges, which fetch a whole version before forwarding it. */
export function describePull({ machines }: World, machine: Machine, id: string): string {
  const countAt = ({ node }: Machine, of = id): number =>
    node.models?.held.get(of)?.pages.reduce((sum, page) => sum + (page?.count ?? 0), 0) ?? 0;
  // A bridge fetches one version at a time, so progress on another version also counts.
  const passedAt = (one: Machine): number =>
    [...new Set([id, one.node.models?.pull?.id ?? id])].reduce((sum, of) => sum + countAt(one, of), 0);
  const bridges = machines.filter((one) => one !== machine && one.node.bridge !== null);
  return `${countAt(machine)} chunks so far, ${bridges.reduce((sum, one) => sum + passedAt(one), 0)} at bridges`;
}

export function hasOriginalPeerings(world: World, cluster: number): boolean {
  const { scenario, peerings, nowUs } = world;
  const { name } = scenario.clusters[cluster];
  const isCut = (other: string): boolean =>
    peerings.inForce(name, other, nowUs) !== undefined && !arePeered(world, name, other);
  return !hasPeeringOrder(world, name) && !scenario.clusters.some((other) => isCut(other.name));
}

/** Returns true if a cluster can get a version from a member, or from a peered cluster that has always exported it. */
export function isWithinReach(world: World, cluster: number, id: string): boolean {
  const { scenario, machines, peerings, nowUs } = world;
  const { name } = scenario.clusters[cluster];
  const { model, entry } = world.library!.find(id)!;
  const mayHand = (one: Machine): boolean =>
    isLive(one) && isMember(world, one) && maySeed(world, one) && isCovered(one.spec.region, entry.regions);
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
  const isOpen = hasOriginalPeerings(world, cluster) && hasBridge(cluster);
  return machines.some(
    (one) => hasIt(one) && mayHand(one) && (one.cluster === cluster || (isOpen && isExported(one))),
  );
}

/** Returns true if another node in the cluster runs a version that this node could install. */
function isRunInCluster({ machines, rollouts, nowUs }: World, machine: Machine, name: string): boolean {
  return machines.some((other) => {
    const id = other.node.models?.currents.get(name)?.id ?? '';
    const isBeside = other !== machine && other.cluster === machine.cluster && isLive(other);
    // A node installs only the channel's current or previous version.
    const isNamed =
      id === rollouts.previousOf(name) || id === machine.node.models?.registry.channels.get(name)?.id;
    return isBeside && isNamed && id !== '' && nowUs < (rollouts.withdrawn.get(id) ?? Infinity);
  });
}

/**
 * Returns true if an honest, running member in an allowed region has a complete copy of a version. All nodes may have
 * erased it. After random faults only core nodes count. `within` restricts the search to one cluster.
 */
export function hasCompleteCopy(world: World, id: string, within: number | null = null): boolean {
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
