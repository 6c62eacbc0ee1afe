import { Distribution } from '../../base/distribution.ts';
import { isWithinObjective, objectiveOf, timePerToken } from '../../base/token-timings.ts';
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
}

type Counter = Exclude<keyof DemandCounts, 'open'>;

const noCounts = (): Record<Counter, number> => ({
  wanted: 0,
  answered: 0,
  judged: 0,
  withinObjective: 0,
});

export class GroupTotals {
  readonly counts = noCounts();
  readonly latencyUs = new Distribution();
  readonly firstTokenUs = new Distribution();
  readonly perTokenUs = new Distribution();
  outputTokens = 0;
  /** The time of the latest request or answer. A trace can end long before its `until`. */
  lastUs = 0;
}

/** Running totals of the demand after the warm-up, in all, by cluster and by named group. */
export class DemandTotals {
  readonly all = noCounts();
  readonly clusters: ReadonlyMap<string, ReturnType<typeof noCounts>>;
  readonly groups = new Map<string, GroupTotals>();
  private readonly byWorkload: readonly (GroupTotals | undefined)[];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.clusters = new Map(world.scenario.clusters.map(({ name }) => [name, noCounts()]));
    this.byWorkload = world.scenario.workloads.map(({ group }) =>
      group === undefined
        ? undefined
        : (this.groups.get(group) ?? this.groups.set(group, new GroupTotals()).get(group)),
    );
  }

  onWanted(workload: number): void {
    const { nowUs, scenario } = this.world;
    if (nowUs < (scenario.warmUpUs ?? -Infinity)) return;
    this.count(workload, 'wanted');
    if (objectiveOf(scenario, workload) !== undefined) this.count(workload, 'judged');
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
    this.all[field]++;
    this.clusters.get(this.world.scenario.workloads[workload].cluster)![field]++;
    const group = this.byWorkload[workload];
    if (group === undefined) return;
    group.counts[field]++;
    group.lastUs = this.world.nowUs;
  }
}
