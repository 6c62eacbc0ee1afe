/**
 * The final audit. Once every node has healed and the workload has stopped, the simulated people read every pod, fetch
 * every bill and ask for every model. They also write, share and revoke one pod of each group of owners. They repeat
 * whatever failed. The guarantee `final-audit` judges what they got.
 */
import { RECEIPT } from '../../core/economy/usage/metering.ts';
import { USES_PAGE, USES_QUERY, type UsesQuery } from '../../core/economy/usage/queries.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { OK } from '../../core/schema/outcomes.ts';
import { RECOVERY_DEADLINE_US } from '../base/run-limits.ts';
import { canRead, hasLostChunk, podHostsOf } from '../invariants/support/stored-data.ts';
import type { ResolvedAsk, ResolvedScenario } from '../scenario/resolved.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { OwnedPod, PodRequest } from './pods/owned-pod.ts';
import { SharingAudit } from './pods/sharing-audit.ts';
import type { ConsentFlow } from './consent/consent-flow.ts';
import { isGone } from './consent/pod-expiry.ts';
import type { Actor } from './population.ts';
import type { UserRequest } from './users/user-request.ts';
import { drawKeyed } from '../engine/seeds.ts';

/** The least time between the end of the faults and the audit. Earlier attempts would mostly have to be repeated. */
const SETTLE_US = 15 * SECOND_US;
/** The time between two tasks, so that they do not compete for a few slots. */
const APART_US = 20_000;
/** Bounds of the interval between a task's attempts, which grows with the time since the first. */
const MIN_GAP_US = 4 * SECOND_US;
const MAX_GAP_US = 20 * SECOND_US;
const POLL_US = 250_000;
/** Requests are numbered from 1, so a reply with this number cannot be mistaken for the reply to one. */
const NO_REQUEST = 0;

interface Task {
  readonly gateway: Machine;
  /** The gateway, as an offset from the person's default gateway. */
  readonly offset: number;
}

export interface ModelTask extends Task {
  readonly user: Peer;
  readonly ask: ResolvedAsk;
  last: UserRequest | null;
}

export interface PodTask extends Task {
  readonly pod: OwnedPod;
  last: PodRequest | null;
}

export interface BillTask extends Task {
  readonly user: Peer;
  /** The ids of the receipts that the subscriber holds and this gateway has not listed. */
  readonly missing: Set<string>;
  /** Whether the gateway names itself as a keeper of the account. Null until it has sent a last page. */
  isKeeper: boolean | null;
  /** True if the gateway keeps the account, and marked its latest last page as possibly incomplete. */
  isMarked: boolean;
}

export class FinalAudit implements Actor {
  /** Infinity if the recovery phase does not heal every node, or the scenario suspends `final-audit`. */
  readonly fromUs: number;
  readonly untilUs: number;
  readonly models: ModelTask[] = [];
  readonly pods: PodTask[] = [];
  readonly bills: BillTask[] = [];
  /** By group of owners. The other pods stay unchanged, because a write would hide a repair that is missing. */
  readonly sharings = new Map<number, SharingAudit>();
  /** The requests and consent flows that the audit has started. */
  readonly started = new Set<UserRequest | PodRequest | ConsentFlow>();
  private tasks: readonly (ModelTask | PodTask | BillTask)[] = [];
  /** The reads that wait for room at their gateways, oldest first. */
  private readonly queue = new Set<PodTask>();
  private readonly world: World;
  private readonly receipts = new Map<Peer, Set<string>>();

  constructor(world: World) {
    const { calm, nodes, durationUs, expectations } = world.scenario;
    const isDue =
      calm?.settled?.core.length === nodes.length && !expectations.suspends?.includes('final-audit');
    this.world = world;
    this.fromUs = isDue ? Math.max(durationUs + 1, calm.fromUs! + SETTLE_US) : Infinity;
    this.untilUs = this.fromUs + RECOVERY_DEADLINE_US;
  }

  start(): void {
    if (this.fromUs < Infinity) this.plan(this.fromUs, 0);
  }

  /** Slot 0 lists the tasks. The next slots each attempt one task until it has succeeded, and the last advances the sharings. */
  act(slot: number): void {
    const { nowUs } = this.world;
    if (slot === 0) {
      this.listTasks();
      this.tasks = [...this.models, ...this.pods, ...this.bills];
      const apartUs = Math.min(APART_US, Math.ceil(MIN_GAP_US / this.tasks.length));
      for (let i = 1; i <= this.tasks.length; i++) this.plan(nowUs + i * apartUs, i);
      if (this.pods.length > 0) this.plan(nowUs + POLL_US, this.tasks.length + 1);
    } else if (slot > this.tasks.length) {
      this.advanceSharings();
      if (nowUs < this.untilUs) this.plan(nowUs + POLL_US, slot);
    } else if (this.mustWait(this.tasks[slot - 1])) {
      if (nowUs < this.untilUs) this.plan(nowUs + POLL_US, slot);
    } else if (this.attempt(this.tasks[slot - 1])) {
      const gapUs = Math.min(Math.max(MIN_GAP_US, Math.floor((nowUs - this.fromUs) / 2)), MAX_GAP_US);
      // With equal gaps, a task would meet the same competitors for a gateway's slots at every attempt.
      const jitterUs = gapUs === MAX_GAP_US ? drawKeyed(slot, nowUs, 0) % (MAX_GAP_US / 2) : 0;
      if (nowUs + gapUs < this.untilUs) this.plan(nowUs + gapUs - jitterUs, slot);
    }
  }

  /** True while a sharing has yet to start, or is under way and has not failed. */
  get isSharing(): boolean {
    const isUnderWay = ({ step, wasRetried }: SharingAudit): boolean => step !== 'done' && !wasRetried;
    return [...this.sharings.values()].some(isUnderWay) || this.findUnshared() !== undefined;
  }

  /** Returns a task that has read a pod in use, of a group whose sharing has yet to start. */
  private findUnshared(): PodTask | undefined {
    return this.pods.find(
      ({ pod, last }) =>
        last?.code === OK &&
        !this.sharings.has(pod.group) &&
        pod.open === null &&
        pod.policies.at(-1)!.inForceUs < Infinity &&
        !isGone(this.world, pod),
    );
  }

  private advanceSharings(): void {
    const { world, sharings } = this;
    const task = this.findUnshared();
    if (task !== undefined) sharings.set(task.pod.group, new SharingAudit(world, task.pod, task.offset));
    for (const sharing of sharings.values()) {
      sharing.advance((world.nowUs - this.fromUs) % MIN_GAP_US === 0);
      for (const one of [sharing.write, sharing.flow, sharing.visit]) if (one !== null) this.started.add(one);
    }
  }

  /** Reads take turns at a full gateway, so that slow ones do not crowd out the others. */
  private mustWait(task: ModelTask | PodTask | BillTask): boolean {
    if (!('pod' in task) || isOpen(task)) return false;
    const isHere = ({ gateway }: Task): boolean => gateway === task.gateway;
    const ahead = [...this.queue.add(task)].filter(isHere).indexOf(task);
    const open = this.pods.filter((one) => isHere(one) && isOpen(one)).length;
    const room = Math.max(1, task.gateway.node.config.parameters.maxPodRequests);
    if (ahead + open >= room && !this.isRead(task)) return true;
    this.queue.delete(task);
    return false;
  }

  /** Starts the task, unless an attempt is still open or its pod is lost. Returns false if it has already succeeded. */
  private attempt(task: ModelTask | PodTask | BillTask): boolean {
    const { users, podOwners } = this.world;
    if ('missing' in task) {
      if (task.isKeeper !== null && task.missing.size === 0 && !task.isMarked) return false;
      this.fetchPage(task, null);
      return true;
    }
    if (isOpen(task)) return true;
    if ('pod' in task ? this.isRead(task) : task.last?.code === OK) return false;
    if ('pod' in task && this.isLost(task)) return true;
    if ('pod' in task) task.last = podOwners.probe(task.pod, 'read', task.offset);
    else task.last = users.probe(task.user, task.ask, task.offset);
    this.started.add(task.last);
    return true;
  }

  /** Observes a message to a person. */
  hear({ kind, from, to, n, body }: Envelope): void {
    if (this.fromUs === Infinity) return;
    if (kind === RECEIPT) this.receipts.set(to, (this.receipts.get(to) ?? new Set<string>()).add(body.id));
    const task =
      kind === USES_PAGE &&
      n === NO_REQUEST &&
      this.bills.find(({ user, gateway }) => user === to && gateway.peer === from);
    if (!task) return;
    const { uses, next, keepers, isIncomplete } = body;
    for (const { id } of uses) task.missing.delete(id);
    if (next !== null) return this.fetchPage(task, next);
    task.isKeeper = keepers.includes(from);
    task.isMarked = task.isKeeper && isIncomplete === true;
  }

  /** Returns the last write that was acknowledged as safe by `byUs`, and the writes that the owner sent after it. */
  latestWrites({ requests }: OwnedPod, byUs = Infinity): PodRequest[] {
    const writes = requests.filter(({ act }) => act === 'write');
    const last = writes.findLastIndex(
      ({ code, isFragile, endedUs }) => code === OK && !isFragile && endedUs <= byUs,
    );
    return last < 0 ? [] : writes.slice(last);
  }

  /** Returns true if the owner has read one of the pod's latest writes without a warning, or expects none. */
  private isRead({ pod, last }: PodTask): boolean {
    if (last === null) return false;
    const writes = this.latestWrites(pod);
    if (pod.deletedUs < Infinity || writes.length === 0) return true;
    return !last.mayBeStale && writes.some(({ content }) => last.found.includes(content!.hash));
  }

  /**
   * Returns true if the last read failed and the disks lack the data, which `final-audit` excuses. Another read would
   * occupy a gateway's slot until its deadline, even after the owner has failed over and the queue counts it as free.
   */
  private isLost({ gateway, pod, last }: PodTask): boolean {
    if (last === null || last.code === OK) return false;
    const { world } = this;
    const writes = this.latestWrites(pod, last.askedUs);
    const isMissing = writes.length > 0 && !writes.some((write) => canRead(world, world.machines, write));
    return isMissing || hasLostChunk(world, pod, podHostsOf(world, gateway.cluster));
  }

  private plan(atUs: number, slot: number): void {
    this.world.schedulePlan(this, atUs, this.world.operators.operatorOf(this.world.machines[0]), slot);
  }

  private fetchPage({ gateway, offset, user }: BillTask, after: UsesQuery['after']): void {
    // Unlike `sendTo`, `say` does not list the query among the person's operations.
    this.world.client.say(user, gateway.cluster, { n: NO_REQUEST, gateway: offset, attempt: 0 }, USES_QUERY, {
      subscriber: user,
      after,
    });
  }

  /** Every task is done once through each gateway of the person's cluster. */
  private listTasks(): void {
    const { scenario, users, payers, podOwners, client } = this.world;
    const routesOf = (person: Peer, cluster: number): Task[] =>
      Array.from({ length: client.countGateways(cluster) }, (_, offset) => ({
        gateway: client.gatewayOf(person, cluster, offset),
        offset,
      }));
    scenario.clusters.forEach(({ name }, cluster) => {
      const user = users.in(cluster).find((one) => !payers.mayLackAccount(one, cluster));
      if (user === undefined) return;
      for (const ask of listAsks(scenario, name))
        for (const route of routesOf(user, cluster)) this.models.push({ ...route, user, ask, last: null });
    });
    for (const pod of podOwners.pods.filter(({ requests }) => requests.length > 0))
      for (const route of routesOf(pod.owner, podOwners.clusterOf(pod.owner)))
        this.pods.push({ ...route, pod, last: null });
    for (const [user, ids] of this.receipts)
      for (const route of routesOf(user, this.world.people(user).clusterOf(user)))
        this.bills.push({ ...route, user, missing: new Set(ids), isKeeper: null, isMarked: false });
  }
}

function isOpen({ last }: ModelTask | PodTask): boolean {
  return last !== null && last.code < 0;
}

/** Returns what a cluster's users ask for, and a test request for each other model that is installed within their reach. */
function listAsks({ workloads, nodes, peerings, regions }: ResolvedScenario, cluster: string): ResolvedAsk[] {
  const asked = workloads.flatMap((workload) => (workload.cluster === cluster ? workload.asks : []));
  const isExported = (model: string, from: string): boolean =>
    peerings.some(
      ({ between, exports }) =>
        between.includes(cluster) &&
        exports[between.indexOf(from)]?.some((one) => one === '*' || one === model),
    );
  const allowedRegions = [...new Set(regions.map(({ path }) => path.split('/')[0]))];
  const others = nodes
    .flatMap(({ cluster: from, installedModels, wantedModels = [] }) =>
      [...installedModels, ...wantedModels].filter((model) => from === cluster || isExported(model, from)),
    )
    .filter((model) => asked.every((ask) => ask.model !== model))
    .map((model) => ({ model, weight: 1, minTrust: 1, allowedRegions }));
  const byTerms = [...asked, ...others].map(
    (ask) => [[ask.model, ask.minTrust, ...ask.allowedRegions].join(), ask] as const,
  );
  return [...new Map(byTerms).values()];
}
