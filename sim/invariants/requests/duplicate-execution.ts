import { CANCEL, INFER, INFERRED, RUN } from '../../../core/schema/kinds.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { deleteKeysBelow, InternalCheck, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import { LEAST_REMEMBERED } from '../support/constants.ts';

/** The attempts that a node received for a request in one boot, and the runs that it made. */
interface Work {
  readonly startCount: number;
  /** Distinct pairs of caller and attempt number. */
  readonly attempts: Set<string>;
  runs: number;
  /** The latest deadline of these attempts, on the slowest permitted clock. */
  untilUs: number;
}

/**
 * Checks that a duplicated request runs only once (R5.3-2). Failed runs are exempt, because their results are not
 * cached. A node's calls to itself are exempt too, because no network can duplicate them.
 */
export class DuplicateExecutionCheck extends InternalCheck {
  readonly name = 'work-once';
  readonly holds = ALWAYS;
  readonly promise =
    'a node runs a model at most once per attempt, however often the message arrives, and only before the deadline';
  readonly watches = { handled: [RUN, INFERRED], sent: [INFER, CANCEL] };
  /** Keyed by request and node. */
  private readonly works = new Map<number, Work>();
  /** Maps each job to the count that must be decremented if it fails. */
  private readonly jobs = new Map<number, Work>();

  override onHandled(world: World, envelope: Handled<DuplicateExecutionCheck>): void {
    const { kind, from, to, attempt } = envelope;
    if (kind === INFERRED) {
      const job = envelope.n * world.machines.length + to;
      if (from < 0 && envelope.body.answer === null) this.discountRun(job);
      this.jobs.delete(job);
      return;
    }
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const key = keyOf(world, request, to);
    const startCount = world.machines[to].startCount;
    let work = this.works.get(key);
    if (work === undefined || work.startCount !== startCount)
      this.works.set(key, (work = { startCount, attempts: new Set(), runs: 0, untilUs: 0 }));
    // An adversary that replays a message to itself makes a new attempt.
    const isRepeated = from === to && world.machines[to].adversary !== null;
    work.attempts.add(`${from} ${attempt} ${isRepeated ? world.events : ''}`);
    const { timeLeftUs } = envelope.body;
    const driftUs = 2 + Math.ceil((timeLeftUs * (MAX_DRIFT_PPM + 1)) / 1_000_000);
    work.untilUs = Math.max(work.untilUs, world.nowUs + timeLeftUs + driftUs);
  }

  private discountRun(job: number): void {
    const work = this.jobs.get(job);
    this.jobs.delete(job);
    if (work !== undefined) work.runs--;
  }

  override onSent(world: World, envelope: Sent<DuplicateExecutionCheck>): void {
    const { kind, from, to, n } = envelope;
    if (kind === CANCEL) {
      // The output of a stopped job may be discarded, in which case the job is not cached either.
      if (to < 0) this.discountRun(n * world.machines.length + from);
      return;
    }
    const requests = this.lineage.requestsOf(envelope.body.prompt.hash);
    if (requests.length !== 1) return;
    const [request] = requests;
    if ('agent' in request) return;
    const work = this.works.get(keyOf(world, request, from));
    const { startCount, spec, node } = world.machines[from];
    if (work === undefined || work.startCount !== startCount) return;
    if (world.nowUs > work.untilUs)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} starts it ${world.nowUs - work.untilUs} µs after its deadline`,
        request,
      );
    // Deduplication is not guaranteed if the result cache is configured too small.
    if (node.config.parameters.maxRemembered < LEAST_REMEMBERED) return;
    work.runs++;
    this.jobs.set(n * world.machines.length + from, work);
    this.checked++;
    if (work.runs > work.attempts.size)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} runs it ${work.runs} times for ${work.attempts.size} attempts`,
        request,
      );
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.works);
  }
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}
