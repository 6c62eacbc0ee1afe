import { NOBODY } from '../../core/kernel/peers.ts';
import { SECOND_US, type Now } from '../../core/kernel/time.ts';
import { AGENT_BEGUN } from '../../core/schema/agent-plan.ts';
import { GONE } from '../../core/membership/affiliation.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { Node } from '../../core/node/node-state.ts';
import type { Searcher } from '../../core/requests/search-state.ts';
import { readClock } from '../base/clocks.ts';
import { isAlive } from '../invariants/support/node-conditions.ts';
import type { Machine } from '../world/machine.ts';
import { NamesOfNode } from '../base/names.ts';
import { describePull, isHeldWhole, isMember, isWithinReach } from './unmet.ts';
import type { World } from '../world/world.ts';

/** An unfinished operation on a node. Its description stays the same until the operation makes progress. */
export interface Operation {
  readonly what: string;
  /** Time limit for making progress. */
  readonly withinUs: number;
}

type Add = (what: string, withinUs: number) => void;

/** Grace period after a deadline, because a slow node can take several seconds to handle it. */
const LATE_US = 5 * SECOND_US;
/** Maximum response time of a healthy device. */
const DEVICE_US = 15 * SECOND_US;

/** Lists all unfinished operations in a node's state. */
export function openOperations(world: World, machine: Machine): Operation[] {
  const { node, spec, clock } = machine;
  const operations: Operation[] = [];
  const add: Add = (what, withinUs) => operations.push({ what: `${spec.name} ${what}`, withinUs });
  const now: Now = { monoUs: 0, wallUs: 0 };
  readClock(clock, world.nowUs, now);
  const { parameters } = node.config;
  const names = new NamesOfNode(world, machine);
  listRequests(node, now.monoUs, parameters, names, add);
  listJobs(machine, now.monoUs, names, add);
  listPodWork(node, now.monoUs, parameters, names, add);
  listModelWork(world, machine, now.monoUs, add);
  listMembership(node, now.monoUs, parameters, names, add);
  listAlarms(node, now.monoUs, add);
  return operations;
}

function listRequests(
  { gateway, bridge }: Node,
  monoUs: number,
  parameters: Parameters,
  names: NamesOfNode,
  add: Add,
): void {
  const list = (searcher: Searcher, where: string): void =>
    listSearches(searcher, monoUs, parameters, where, names, add);
  if (gateway !== null) list(gateway.searcher, 'as a gateway');
  if (bridge === null) return;
  list(bridge.outward, 'on their way out');
  list(bridge.inward, 'on their way in');
}

function listSearches(
  { searches, inFlight, targets, retriesInFlight }: Searcher,
  monoUs: number,
  { breakerMostUs, breakerLeastUs }: Parameters,
  where: string,
  names: NamesOfNode,
  add: Add,
): void {
  const first = searches.first();
  if (first !== undefined && searches.deadlines.nextUs < monoUs)
    add(`has let the deadline of ${names.account(first)} pass, of those ${where}`, LATE_US);
  if (searches.size === 0) {
    if (inFlight.size > 0) add(`counts requests in flight ${where}, and has none`, 0);
    if (retriesInFlight !== 0) add(`counts ${retriesInFlight} retries in flight ${where}, and has none`, 0);
  }
  const longestUs = Math.max(breakerMostUs, breakerLeastUs);
  for (const [peer, { ejectedUntilUs }] of targets)
    if (ejectedUntilUs > monoUs + longestUs) add(`passes ${names.peer(peer)} over for longer than it may`, 0);
}

function listJobs({ node, spec }: Machine, monoUs: number, names: NamesOfNode, add: Add): void {
  const { compute, agents } = node;
  // A started job always runs to completion, however slowly, so a queued job is late only if a slot is free.
  const hasRoom = compute !== null && compute.running < spec.slots;
  for (const job of compute?.jobs ?? [])
    if (hasRoom && !job.isStarted && monoUs > job.deadlineUs)
      add(`keeps ${names.account(job)} waiting beyond its deadline`, LATE_US);
  if (compute !== null && compute.jobs.length === 0 && compute.running !== 0)
    add(`counts ${compute.running} jobs that run, and has none`, 0);
  for (const agent of agents?.agents.entries() ?? []) {
    const { state, leftUs, sinceUs, storing, attempt } = agent;
    if (storing !== 0) add(`waits for its disk to keep ${names.account(agent)}, STORE ${storing}`, DEVICE_US);
    if (state === AGENT_BEGUN && monoUs > sinceUs + leftUs)
      add(`has ${names.account(agent)} at work beyond its time, run ${attempt}`, 12 * LATE_US);
  }
}

function listPodWork(
  { pods, podClient }: Node,
  monoUs: number,
  parameters: Parameters,
  names: NamesOfNode,
  add: Add,
): void {
  if (podClient !== null) {
    const { pending, bodies, found } = podClient;
    if (pending.deadlines.nextUs < monoUs)
      add(
        `lets what was asked of ${names.account(pending.first()!)} wait since ${pending.deadlines.nextUs} µs`,
        LATE_US,
      );
    if (bodies.byKey.size > pending.size || found.byKey.size > pending.size)
      add('keeps bodies of pod requests that have ended', 0);
  }
  if (pods === null) return;
  if (pods.works.deadlines.nextUs < monoUs)
    add(`lets work ${pods.works.first()!.key} on a pod wait`, LATE_US);
  if (pods.circleStoring !== 0)
    add(`waits for its disk to keep its circle, ${pods.circleStoring}`, DEVICE_US);
  for (const n of pods.keyAsks.keys()) add(`has key question ${n} open`, DEVICE_US);
  const repairUs = parameters.podRepairUs + LATE_US;
  for (const entry of pods.entries.values()) {
    const pod = `pod ${names.pod(entry.pod)}`;
    const { storing, minting, destroying, queued, lawSeq, storedLawSeq, wanted, copy } = entry;
    const isUnsaved = queued.length > 0 || lawSeq !== storedLawSeq || wanted !== copy;
    if (storing !== 0) add(`waits for its disk to keep ${pod}, STORE ${storing}`, DEVICE_US);
    else if (isUnsaved) add(`does not store what has changed of ${pod}`, repairUs);
    if (minting !== 0) add(`has a key of ${pod} made, question ${minting}`, DEVICE_US);
    if (destroying !== 0) add(`has a key of ${pod} destroyed, question ${destroying}`, DEVICE_US);
  }
}

/** Returns true if the node sees all running members as alive. It pulls only from those, and its view lags after a partition. */
function seesAll(world: World, machine: Machine): boolean {
  const isMissed = (other: Machine): boolean =>
    other.cluster === machine.cluster &&
    other.isUp &&
    other.adversary === null &&
    isMember(world, other) &&
    !isAlive(world, machine, other.peer);
  return !machine.isUp || machine.node.membership === null || !world.machines.some(isMissed);
}

function listModelWork(world: World, machine: Machine, monoUs: number, add: Add): void {
  const { node, cluster } = machine;
  const { models, config } = node;
  const { pullWaitMostUs, chunkUs } = config.parameters;
  if (models === null) return;
  const { pull, stocking, removal, signing, loads, waiting, passing } = models;
  // A non-member cannot pull and backs off. A bridge that pulls for another cluster asks only its own cluster.
  const canPull = (id: string): boolean =>
    isMember(world, machine) &&
    world.machines.every((one) => (one !== machine && one.node.bridge === null) || seesAll(world, one)) &&
    isHeldWhole(world, id, passing.get(id)?.isForOwn === false ? cluster : null) &&
    isWithinReach(world, cluster, id);
  const isInVain = pull !== null && !canPull(pull.id);
  if (pull !== null && !isInVain) {
    // Bridges on both sides fetch one version at a time, so the limit grows with their queues.
    const turnsOf = (isHere: boolean): number[] =>
      world.machines.map((one) =>
        (one.cluster === cluster) === isHere ? (one.node.models?.passing.size ?? 0) : 0,
      );
    const isAbroad = !isHeldWhole(world, pull.id, cluster);
    const turns = Math.max(1, ...turnsOf(true)) + (isAbroad ? Math.max(1, ...turnsOf(false)) - 1 : 0);
    add(`pulls ${pull.id}, ${describePull(world, machine, pull.id)}`, turns * pullWaitMostUs + 2 * chunkUs);
  }
  for (const { id, page, n } of stocking) add(`stores page ${page} of ${id}, ${n}`, DEVICE_US);
  if (removal !== null && monoUs > removal.untilUs) add(`removes ${removal.id}`, LATE_US);
  if (signing !== null) add(`signs verdict ${signing.n}`, DEVICE_US);
  for (const { id, state, lastUsedUs } of loads)
    if (state !== 1) add(`loads or unloads ${id}, used ${lastUsedUs}`, 12 * LATE_US);
  if (!isInVain)
    for (const { owed, name } of waiting) add(`has order ${owed.n} on ${name} open`, 40 * LATE_US);
  for (const [id, { untilUs }] of passing) if (monoUs > untilUs) add(`keeps ${id} to pass it on`, LATE_US);
}

function listMembership(
  node: Node,
  monoUs: number,
  parameters: Parameters,
  names: NamesOfNode,
  add: Add,
): void {
  const { membership, affiliation, index } = node;
  if (affiliation !== null) {
    const { joining, storing, candidacies, leaving } = affiliation;
    if (storing !== 0) add(`waits for its disk to keep its admission, STORE ${storing}`, DEVICE_US);
    if (joining !== null && monoUs > joining.dueUs)
      add(`waits for who is to let it in, ${joining.n}`, LATE_US);
    for (const { owed, untilUs } of candidacies)
      if (monoUs > untilUs)
        add(`keeps application ${owed.n} of ${names.peer(owed.to)} beyond its time`, LATE_US);
    if (leaving !== null && leaving.stage !== GONE && monoUs > Math.max(leaving.untilUs, leaving.podsUntilUs))
      add(`is leaving, and does not go`, LATE_US);
  }
  if (index !== null) {
    for (const [peer, times] of index.pending)
      add(`has news of ${names.peer(peer)} to pass on, ${times} times`, LATE_US + 10 * parameters.passUs);
    if (index.keepsakes.storing !== 0)
      add(`waits for its disk to keep evidence, STORE ${index.keepsakes.storing}`, DEVICE_US);
    for (const peer of index.keepsakes.unsaved)
      add(`does not store its proof against ${names.peer(peer)}`, DEVICE_US);
  }
  if (membership === null) return;
  const { probe, relays, suspicions, storing } = membership;
  if (probe.peer !== NOBODY && !probe.isAcked)
    add(
      `probes ${names.peer(probe.peer)}, number ${probe.n}`,
      LATE_US + 2 * parameters.probeUs * (1 + parameters.healthMax),
    );
  for (const { n, untilUs } of relays) if (monoUs > untilUs) add(`relays probe ${n}`, LATE_US);
  for (const { peer, dueUs } of suspicions)
    if (monoUs > dueUs) add(`suspects ${names.peer(peer)} beyond the time for it`, LATE_US);
  if (storing !== 0) add(`waits for its disk to keep its members, STORE ${storing}`, DEVICE_US);
}

/** Matches the names of timer fields. `nextStrangerUs` is a rate limit, not a timer. */
const ALARM = /^next(?!Stranger)[A-Z]\w*Us$/;

/** Caches the timer field names of each node component. */
const alarms = new Map<string, readonly string[]>();

/** Lists the node's overdue timers. */
function listAlarms(node: Node, monoUs: number, add: Add): void {
  const { gateway, bridge } = node;
  const list = (part: string, state: object | null | undefined): void => {
    if (state === null || state === undefined) return;
    let names = alarms.get(part);
    if (names === undefined)
      alarms.set(part, (names = Object.keys(state).filter((name) => ALARM.test(name))));
    for (const name of names)
      if ((state as Readonly<Record<string, number>>)[name] + LATE_US < monoUs)
        add(`is late with what its ${part} do at ${name}`, LATE_US);
  };
  for (const part of ['presence', 'membership', 'index', 'bridge', 'pods', 'models'] as const)
    list(part, node[part]);
  list('searcher', gateway?.searcher);
  list('outward', bridge?.outward);
  list('inward', bridge?.inward);
  list('sessions', bridge?.sessions);
  list('clusters', bridge?.directory);
}
