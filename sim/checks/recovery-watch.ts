import { DEADLINE_EXCEEDED, NOT_READY, OK, OVERLOADED } from '../../core/schema/outcomes.ts';
import { onceSettled, NEWS_US } from '../invariants/fault-model/limits.ts';
import { conditionsOf, type Condition } from './recovery-conditions.ts';
import { isCovered } from '../invariants/support/invariant.ts';
import type { Machine } from '../world/machine.ts';
import { debtorsOf } from './unmet-money.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { OwnedAgent } from '../people/agents/owned-agent.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';
import { flatMap } from '../invariants/support/lists.ts';
import { AGENT_BEGUN } from '../../core/schema/agent-plan.ts';
import { isMember, canAnswerPromptly } from '../invariants/fault-model/recovery.ts';
import { hadOrder, wasMajorityReset } from '../invariants/fault-model/orders.ts';

const BUSY: readonly number[] = [OVERLOADED, DEADLINE_EXCEEDED];

/** The polling intervals while conditions are unmet and while none are. Every condition allows several seconds. */
const POLL_US = 2_000_000;
const IDLE_POLL_US = 4_000_000;

const MAX_REPORTED = 20;

/**
 * Checks liveness in the recovery phase, for the nodes that the scenario expects to recover (the "core").
 *
 * Each unmet condition is timed from when it was first seen. Progress changes its description and so restarts the
 * timer, which lets the workload continue during recovery.
 */
export class RecoveryWatch {
  /** Descriptions of the overdue conditions, in order of detection. */
  private readonly overdue: string[] = [];
  /** When each unmet condition was first seen. */
  private unmet = new Map<string, number>();
  private lookedUs = 0;
  private isPending = false;
  /** When a cluster was last seen withholding a model or restricting another cluster. Keyed by `"<cluster> <model or cluster>"`. */
  private readonly suspendedUs = new Map<string, number>();
  private readonly fromUs: number;
  private readonly withinUs: number;
  private readonly core: ReadonlySet<string>;
  private readonly probes: readonly number[];

  constructor({ calm }: ResolvedScenario) {
    this.fromUs = calm?.fromUs ?? Infinity;
    this.withinUs = calm?.withinUs ?? 0;
    this.core = new Set(calm?.settled?.core);
    this.probes = calm?.settled?.probes ?? [];
  }

  /** True if the run should continue because a condition is unmet and not yet overdue. */
  get isWaiting(): boolean {
    return this.core.size > 0 && this.isPending && this.overdue.length === 0;
  }

  onTick(world: World): void {
    const dueUs = this.lookedUs + (this.isPending ? POLL_US : IDLE_POLL_US);
    if (world.nowUs < this.fromUs || world.nowUs < dueUs || this.core.size === 0) return;
    this.lookedUs = world.nowUs;
    if (world.faultModel.isExceeded(onceSettled().limits)) {
      this.isPending = false;
      return;
    }
    for (const machine of world.machines) {
      const { node, spec } = machine;
      const { withheldModels = [], suspendedClusters = [] } = node.config.decided ?? {};
      for (const what of [...withheldModels, ...suspendedClusters, ...debtorsOf(world, machine)])
        this.suspendedUs.set(`${spec.cluster} ${what}`, world.nowUs);
    }
    const unmet = new Map<string, number>();
    for (const { what, withinUs } of this.conditions(world)) {
      const sinceUs = this.unmet.get(what) ?? world.nowUs;
      unmet.set(what, sinceUs);
      if (
        world.nowUs - sinceUs > withinUs &&
        this.overdue.length < MAX_REPORTED &&
        !this.overdue.includes(what)
      )
        this.overdue.push(what);
    }
    this.unmet = unmet;
    // Ignore conditions first seen in this poll. Every poll finds new ones, so the run would never end.
    this.isPending = [...unmet.values()].some((sinceUs) => sinceUs < world.nowUs);
  }

  late(): readonly string[] {
    return this.overdue;
  }

  /** Returns true if requests from this cluster must complete, which is the case if it has core nodes. */
  isWatched(cluster: string): boolean {
    return this.core.size === 0 || [...this.core].some((name) => name.startsWith(`${cluster}/`));
  }

  private conditions(world: World): Condition[] {
    const machines = world.machines.filter(
      (one) => this.core.has(one.spec.name) && !world.autoscaler.hasInterrupted(one, this.fromUs - NEWS_US),
    );
    const down = machines.filter(({ isUp, pauses }: Machine) => !isUp || pauses > 0);
    const able = machines.filter((machine) => canAnswerPromptly(world, machine));
    const basic = [
      ...down.map(({ spec }) => `${spec.name} is expected to recover but is not running`),
      ...flatMap(this.probes, (workload) => this.unansweredProbe(world, workload, able)),
    ];
    const { withinUs } = this;
    return [...basic.map((what) => ({ what, withinUs })), ...conditionsOf(world, machines)];
  }

  private unansweredProbe(world: World, workload: number, core: readonly Machine[]): string[] {
    const probes = world.users.requests.filter((request) => request.workload === workload);
    if (probes.some(({ code }) => code === OK)) return [];
    const { cluster, asks, untilUs } = world.scenario.workloads[workload];
    const [{ model, allowedRegions }] = asks;
    // Ignore requests sent through a Byzantine gateway, and those from users who may have no account.
    const asked = probes.filter(
      (request) =>
        world.users.gatewayOf(request).adversary === null &&
        !world.payers.mayLackAccount(request.user, request.cluster),
    );
    if (asked.length === 0 && world.nowUs >= untilUs) return [];

    if (world.faultModel.isExceeded(['accounts'], { by: cluster })) return [];
    const own = world.machines.filter(({ spec }) => spec.cluster === cluster);

    const lastUs = asked[asked.length - 1]?.askedUs ?? Infinity;
    const middlemen = world.machines.filter(({ spec }) =>
      spec.types.some((type) => ROUTING_ROLES.includes(type)),
    );
    const wasChanged = (one: Machine): boolean => hadOrder(world, one, ['join', 'leave'], lastUs - NEWS_US);
    if (middlemen.some(wasChanged)) return [];
    // The operators took their step only as the probes ended, so the cluster rightly refused them. It must still open.
    const wasClosed = asked.length > 0 && asked.every(({ code }) => code === NOT_READY);
    const isOpen = asked.every((request) => world.users.gatewayOf(request).node.config.isClosed !== true);
    if (wasClosed && isOpen && wasMajorityReset(world, own[0].cluster, lastUs - NEWS_US)) return [];
    // An overload error is acceptable if other requests are being served.
    const isBusy = asked.length > 0 && asked.every(({ code }) => BUSY.includes(code));
    if (isBusy && isServed(world, asked[0])) return [];
    // Routing (R3-4) may pick a slow node twice. If only a few probes are checked, all of them can be late by chance.
    const isLate = asked.every(({ code, endedUs }) => endedUs === 0 || code === DEADLINE_EXCEEDED);
    const isUnfit = (one: Machine): boolean =>
      one.isUp && one.spec.installedModels.includes(model) && !core.includes(one);
    if (asked.length > 0 && asked.length < probes.length && isLate && own.some(isUnfit)) return [];
    const isSuspended = (by: string, what: string): boolean =>
      this.suspendedUs.size > 0 && (this.suspendedUs.get(`${by} ${what}`) ?? -Infinity) + NEWS_US > lastUs;
    const near = core.filter((one) => {
      const { region, cluster: other } = one.spec;
      if (wasChanged(one) || hasJoinedSince(world, one, lastUs - NEWS_US)) return false;
      const isAway = isSuspended(other, model) || isSuspended(other, cluster) || isSuspended(cluster, other);
      return isCovered(region, allowedRegions) && (other === cluster || !isAway);
    });
    return isOffered(world, cluster, model, near)
      ? [`no probe request from ${cluster} for ${model} was answered`]
      : [];
  }
}

/** Returns true if the request's cluster has since served a request, run an agent step or received an answer. */
function isServed(
  { users, owners, machines, scenario }: World,
  { cluster, askedUs, want }: UserRequest,
): boolean {
  const { name } = scenario.clusters[cluster];
  // If the cluster has no compute node for the model, answers from any cluster count.
  const isImported = !machines.some(
    (one) => one.cluster === cluster && one.spec.installedModels.includes(want.model),
  );
  const isAtWork = ({ state, endedUs, host }: OwnedAgent): boolean =>
    machines[host]?.cluster === cluster && endedUs > askedUs && state !== null && state.step > 0;
  if (owners.agents.some(isAtWork)) return true;
  // A long agent may not have ended yet. A job for one of its later steps shows that the earlier ones were served.
  const runsLaterStep = ({ node }: Machine): boolean =>
    (node.compute?.jobs.length ?? 0) > 0 &&
    node.agents?.agents
      .entries()
      .some(({ state, results }) => state === AGENT_BEGUN && results.length > 0) === true;
  if (machines.some((one) => one.cluster === cluster && runsLaterStep(one))) return true;
  return users.requests.some(
    ({ answer, endedUs, cluster: of, want: { model } }) =>
      answer !== null &&
      endedUs > askedUs &&
      (answer.cluster === name || of === cluster || (isImported && model === want.model)),
  );
}

/** The roles that a request may need in order to pass through a cluster. */
const ROUTING_ROLES: readonly string[] = ['gateway', 'index', 'bridge'];

/** Returns true if a model is still available to a cluster. Operators may have removed nodes or ended a peering. */
function isOffered(world: World, cluster: string, model: string, core: readonly Machine[]): boolean {
  const isWhole = (name: string): boolean =>
    world.machines.every(
      (machine) =>
        machine.spec.cluster !== name ||
        isMember(world, machine) ||
        !machine.spec.types.some((type) => ROUTING_ROLES.includes(type)),
    );
  const offering = core
    .filter((machine) => machine.spec.installedModels.includes(model) && isMember(world, machine))
    .map(({ spec }) => spec.cluster);
  if (!isWhole(cluster)) return false;
  return offering.some((name) => {
    if (name === cluster) return true;
    const peering = world.peerings.inForce(cluster, name, world.nowUs);
    const exports = peering?.exports[peering.between.indexOf(name)] ?? [];
    return isWhole(name) && (exports.includes('*') || exports.includes(model));
  });
}

/** Returns true for a newcomer whose admission was completed only after `sinceUs`. */
function hasJoinedSince(world: World, machine: Machine, sinceUs: number): boolean {
  const { membership } = machine.node;
  if (machine.spec.joinsUs === undefined || membership === null) return false;
  return world.stepper.clockOf(machine).monoUs - membership.startedUs < world.nowUs - sinceUs;
}
