import { NOBODY } from '../../core/kernel/peers.ts';
import { SECOND_US, type Now } from '../../core/kernel/time.ts';
import { AGENT_BEGUN } from '../../core/schema/agent-plan.ts';
import { GONE } from '../../core/membership/affiliation.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { Node } from '../../core/node/node-state.ts';
import { readClock } from '../base/clocks.ts';
import { RECOVERY_DEADLINE_US } from '../base/run-limits.ts';
import type { Machine } from '../world/machine.ts';
import { NamesOfNode } from '../base/names.ts';
import { describePull, hasCompleteCopy, hasOriginalPeerings, isWithinReach } from './unmet.ts';
import type { World } from '../world/world.ts';
import { isMember, seesAll } from '../invariants/fault-model/recovery.ts';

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

export function openOperations(world: World, machine: Machine): Operation[] {
  const { node, spec, clock } = machine;
  const operations: Operation[] = [];
  const add: Add = (what, withinUs) => operations.push({ what: `${spec.name} ${what}`, withinUs });
  const now: Now = { monoUs: 0, wallUs: 0 };
  readClock(clock, world.nowUs, now);
  const { parameters } = node.config;
  const names = new NamesOfNode(world, machine);
  listJobs(machine, now.monoUs, names, add);
  listPodWork(node, now.monoUs, parameters, names, add);
  listModelWork(world, machine, now.monoUs, add);
  listMembership(node, now.monoUs, parameters, names, add);
  listAlarms(node, now.monoUs, add);
  return operations;
}

function listJobs({ node, spec }: Machine, monoUs: number, names: NamesOfNode, add: Add): void {
  const { compute, agents } = node;
  // A started job always runs to completion, however slowly, so a queued job is late only if a slot is free.
  const hasRoom = compute !== null && compute.running < spec.slots;
  for (const job of compute?.jobs ?? [])
    if (hasRoom && !job.isStarted && monoUs > job.deadlineUs)
      add(`has left ${names.account(job)} queued past its deadline`, LATE_US);
  for (const agent of agents?.agents.entries() ?? []) {
    const { state, leftUs, sinceUs, storing, attempt } = agent;
    if (storing !== 0) add(`is still writing ${names.account(agent)} to disk (STORE ${storing})`, DEVICE_US);
    if (state === AGENT_BEGUN && monoUs > sinceUs + leftUs)
      add(`is running ${names.account(agent)} past its time budget (attempt ${attempt})`, 12 * LATE_US);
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
        `has not expired the pod operation of ${names.account(pending.first()!)}, due at ${pending.deadlines.nextUs} µs`,
        LATE_US,
      );
    if (bodies.byKey.size > pending.size || found.byKey.size > pending.size)
      add('still holds the bodies of finished pod requests', 0);
  }
  if (pods === null) return;
  if (pods.works.deadlines.nextUs < monoUs)
    add(`has not expired pod operation ${pods.works.first()!.key}`, LATE_US);
  if (pods.knownHostsWrite !== 0)
    add(`is still writing its pod host list to disk (STORE ${pods.knownHostsWrite})`, DEVICE_US);
  for (const n of pods.keyAsks.keys()) add(`is still waiting for key request ${n}`, DEVICE_US);
  const repairUs = parameters.podRepairUs + LATE_US;
  for (const entry of pods.entries.values()) {
    const pod = `pod ${names.pod(entry.pod)}`;
    const { storing, minting, destroying, queued, metadataSeq, storedMetadataSeq, wanted, copy } = entry;
    const isUnsaved = queued.length > 0 || metadataSeq !== storedMetadataSeq || wanted !== copy;
    if (storing !== 0) add(`is still writing ${pod} to disk (STORE ${storing})`, DEVICE_US);
    else if (isUnsaved) add(`has unsaved changes to ${pod}`, repairUs);
    if (minting !== 0) add(`is still creating a key for ${pod} (request ${minting})`, DEVICE_US);
    if (destroying !== 0) add(`is still destroying a key for ${pod} (request ${destroying})`, DEVICE_US);
  }
}

function listModelWork(world: World, machine: Machine, monoUs: number, add: Add): void {
  const { node, cluster } = machine;
  const { models } = node;
  if (models === null) return;
  const { pull, stocking, removal, signing, loads, waiting, passing } = models;
  // A non-member cannot pull models and backs off. A bridge that pulls for another cluster uses only sources in its
  // own. Without its peerings, a cluster also depends on an honest copy of its own.
  const canPull = (id: string): boolean =>
    isMember(world, machine) &&
    world.machines.every((one) => (one !== machine && one.node.bridge === null) || seesAll(world, one)) &&
    hasCompleteCopy(
      world,
      id,
      passing.get(id)?.isForOwn === false || !hasOriginalPeerings(world, cluster) ? cluster : null,
    ) &&
    isWithinReach(world, cluster, id);
  const isInVain = pull !== null && !canPull(pull.id);
  if (pull !== null && !isInVain)
    add(`pulls ${pull.id}, ${describePull(world, machine, pull.id)}`, RECOVERY_DEADLINE_US);
  for (const { id, page, n } of stocking)
    add(`is still storing page ${page} of ${id} (STORE ${n})`, DEVICE_US);
  if (removal !== null && monoUs > removal.untilUs) add(`removes ${removal.id}`, LATE_US);
  if (signing !== null) add(`is still signing verdict ${signing.n}`, DEVICE_US);
  for (const { id, state, lastUsedUs } of loads)
    if (state !== 1) add(`is still loading or unloading ${id} (last used at ${lastUsedUs} µs)`, 12 * LATE_US);
  if (!isInVain)
    for (const { owed, name } of waiting)
      add(`has not completed order ${owed.n} for ${name}`, RECOVERY_DEADLINE_US);
  for (const [id, { untilUs }] of passing)
    if (monoUs > untilUs) add(`still holds ${id} for forwarding`, LATE_US);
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
    const { storing, leaving } = affiliation;
    if (storing !== 0) add(`is still writing its admission to disk (STORE ${storing})`, DEVICE_US);
    if (leaving !== null && leaving.stage !== GONE && monoUs > Math.max(leaving.untilUs, leaving.podsUntilUs))
      add('has not finished leaving', LATE_US);
  }
  if (index !== null) {
    for (const [peer, times] of index.pending)
      add(
        `has yet to forward an update about ${names.peer(peer)} (${times} more times)`,
        LATE_US + 10 * parameters.passUs,
      );
    if (index.keepsakes.storing !== 0)
      add(`is still writing evidence to disk (STORE ${index.keepsakes.storing})`, DEVICE_US);
    for (const peer of index.keepsakes.unsaved)
      add(`has not saved its evidence against ${names.peer(peer)}`, DEVICE_US);
  }
  if (membership === null) return;
  const { probe, storing } = membership;
  if (probe.peer !== NOBODY && !probe.isAcked)
    add(
      `is still probing ${names.peer(probe.peer)} (probe ${probe.n})`,
      LATE_US + 2 * parameters.probeUs * (1 + parameters.healthMax),
    );
  if (storing !== 0) add(`is still writing its member list to disk (STORE ${storing})`, DEVICE_US);
}

/** Matches the names of timer fields. `nextStrangerUs` is a rate limit, not a timer. */
const ALARM = /^next(?!Stranger)[A-Z]\w*Us$/;

/** Caches the timer field names of each node component. */
const alarms = new Map<string, readonly string[]>();

function listAlarms(node: Node, monoUs: number, add: Add): void {
  const { gateway, bridge } = node;
  const list = (part: string, state: object | null | undefined): void => {
    if (state === null || state === undefined) return;
    let names = alarms.get(part);
    if (names === undefined)
      alarms.set(part, (names = Object.keys(state).filter((name) => ALARM.test(name))));
    for (const name of names)
      if ((state as Readonly<Record<string, number>>)[name] + LATE_US < monoUs)
        add(`has an overdue timer, ${part}.${name}`, LATE_US);
  };
  for (const part of ['presence', 'membership', 'index', 'bridge', 'pods', 'models'] as const)
    list(part, node[part]);
  list('searcher', gateway?.searcher);
  list('outward', bridge?.outward);
  list('inward', bridge?.inward);
  list('sessions', bridge?.sessions);
  list('clusters', bridge?.directory);
}
