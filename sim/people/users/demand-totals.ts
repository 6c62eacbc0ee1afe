import { Distribution } from '../../base/distribution.ts';
import { wouldMiss } from '../../base/open-requests.ts';
import { isWarmUp, isWithinObjective, objectiveOf, timePerToken } from '../../base/token-timings.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';
import type { UserRequest } from './user-request.ts';

/** The requests that users wanted to send. Prices, retries and cancellations cannot change their number. */
export interface DemandCounts {
  /** Each request once, including those that were forgone because of their price, cancelled or left open. */
  readonly wanted: number;
  /** Those that were answered at any attempt. */
  readonly answered: number;
  /** Those whose users still waited at the end of the run. `demand met` leaves them out. Absent if there are none. */
  readonly open?: number;
  /** The wanted requests that have an objective, without the open ones that cannot be judged yet. */
  readonly judged: number;
  /** Those that met it, timed from the first attempt, and the open streams that were on course to meet it. */
  readonly withinObjective: number;
  /** The judged requests that their users cancelled before they were late. Absent if the scenario has no cancellations. */
  readonly cancelledInTime?: number;
}

type Counter = Exclude<keyof DemandCounts, 'open'>;
type RunningCounts = { -readonly [Field in keyof DemandCounts]: DemandCounts[Field] };

export function hasCancellations({ workloads }: ResolvedScenario): boolean {
  return workloads.some(({ streaming }) => (streaming?.cancelledPpm ?? 0) > 0);
}

const noCounts = (scenario: ResolvedScenario): RunningCounts => ({
  wanted: 0,
  answered: 0,
  judged: 0,
  withinObjective: 0,
  ...(hasCancellations(scenario) && { cancelledInTime: 0 }),
});

export class GroupTotals {
  readonly counts: RunningCounts;
  readonly latencyUs = new Distribution();
  readonly firstTokenUs = new Distribution();
  readonly perTokenUs = new Distribution();
  outputTokens = 0;
  /** The time of the latest request or answer. A trace can end long before its `until`. */
  lastUs = 0;

  constructor(scenario: ResolvedScenario) {
    this.counts = noCounts(scenario);
  }
}

/** Running totals of the demand after the warm-up, in all, by cluster and by named group. */
export class DemandTotals {
  readonly all: RunningCounts;
  readonly clusters: ReadonlyMap<string, RunningCounts>;
  readonly groups = new Map<string, GroupTotals>();
  private readonly byWorkload: readonly (GroupTotals | undefined)[];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.all = noCounts(world.scenario);
    this.clusters = new Map(world.scenario.clusters.map(({ name }) => [name, noCounts(world.scenario)]));
    this.byWorkload = world.scenario.workloads.map(({ group }) =>
      group === undefined
        ? undefined
        : (this.groups.get(group) ?? this.groups.set(group, new GroupTotals(world.scenario)).get(group)),
    );
  }

  onWanted(workload: number): void {
    const { nowUs, scenario } = this.world;
    if (nowUs < (scenario.warmUpUs ?? -Infinity)) return;
    this.count(workload, 'wanted');
    if (objectiveOf(scenario, workload) !== undefined) this.count(workload, 'judged');
  }

  onCancelled(request: UserRequest): void {
    const { nowUs, scenario } = this.world;
    const objective = objectiveOf(scenario, request.workload);
    if (objective === undefined || isWarmUp(request, scenario)) return;
    const { askedUs } = request.first ?? request;
    if (!wouldMiss(request, objective, askedUs, nowUs)) this.count(request.workload, 'cancelledInTime');
  }

  onEnded(request: UserRequest): void {
    const { workload, answer, firstTokenUs, endedUs } = request;
    if (answer === null) return;
    const { askedUs } = request.first ?? request;
    this.count(workload, 'answered');
    if (isWithinObjective(request, this.world.scenario, askedUs)) this.count(workload, 'withinObjective');
    const group = this.byWorkload[workload];
    if (group === undefined) return;
    group.outputTokens += answer.generatedTokens;
    group.latencyUs.add(endedUs - askedUs);
    if (firstTokenUs !== null) group.firstTokenUs.add(firstTokenUs - askedUs);
    const perTokenUs = timePerToken(request);
    if (perTokenUs !== null) group.perTokenUs.add(perTokenUs);
  }

  private count(workload: number, field: Counter): void {
    this.all[field]!++;
    this.clusters.get(this.world.scenario.workloads[workload].cluster)![field]!++;
    const group = this.byWorkload[workload];
    if (group === undefined) return;
    group.counts[field]!++;
    if (field !== 'cancelledInTime') group.lastUs = this.world.nowUs;
  }
}
