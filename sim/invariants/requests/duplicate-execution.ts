import type { Envelope } from '../../../core/kernel/envelope.ts';
import { CANCEL, INFER, INFERRED, RUN, type Infer, type Inferred } from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { Invariant, labelOf } from '../invariant.ts';
import { LEAST_REMEMBERED } from './single-outcome.ts';

/** What a node, in one of its lives, was asked to run for a request, and what it ran. */
interface Work {
  readonly life: number;
  /** Who asked under which attempt, each once. */
  readonly askings: Set<string>;
  runs: number;
  /** When the time is up for each of these, by the slowest clock that the node may have. */
  untilUs: number;
}

/**
 * R5.3-2: duplicates have one effect, and cost one run. Runs that fail do not count: nothing is remembered of them. What a
 * node asks itself does not count either: it crosses no network that could double it.
 */
export class WorkOnce extends Invariant {
  readonly name = 'work-once';
  readonly tier = 'internal';
  readonly promise =
    'a node runs a model once for each time that it is asked, however often that arrives, and only while there is time';
  readonly watches = { handled: [RUN, INFERRED], sent: [INFER, CANCEL] };
  /** By request and node. */
  private readonly works = new Map<number, Work>();
  /** By job: what to take back if it fails. */
  private readonly jobs = new Map<number, Work>();

  override onHandled(world: World, envelope: Envelope): void {
    const { kind, from, to, attempt } = envelope;
    if (kind === INFERRED) {
      const job = envelope.n * world.machines.length + to;
      if (from < 0 && (envelope.body as Inferred).answer === null) this.takeBack(job);
      this.jobs.delete(job);
      return;
    }
    const request = world.users.requestOf(envelope);
    if (request === null) return;
    const key = keyOf(world, request, to);
    const life = world.machines[to].lives;
    let work = this.works.get(key);
    if (work === undefined || work.life !== life)
      this.works.set(key, (work = { life, askings: new Set(), runs: 0, untilUs: 0 }));
    // An adversary that repeats what it has told itself has asked once more.
    const isRepeated = from === to && world.machines[to].adversary !== null;
    work.askings.add(`${from} ${attempt} ${isRepeated ? world.events : ''}`);
    const { timeLeftUs } = envelope.body as RequestSpec;
    const driftUs = 2 + Math.ceil((timeLeftUs * (MAX_DRIFT_PPM + 1)) / 1_000_000);
    work.untilUs = Math.max(work.untilUs, world.nowUs + timeLeftUs + driftUs);
  }

  private takeBack(job: number): void {
    const work = this.jobs.get(job);
    this.jobs.delete(job);
    if (work !== undefined) work.runs--;
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, n } = envelope;
    if (kind === CANCEL) {
      // The output of a stopped job may be discarded, and then nothing is remembered of it either.
      if (to < 0) this.takeBack(n * world.machines.length + from);
      return;
    }
    const requests = this.lineage.requestsOf((envelope.body as Infer).prompt.hash);
    if (requests.length !== 1) return;
    const [request] = requests;
    if ('agent' in request) return;
    const work = this.works.get(keyOf(world, request, from));
    const { lives, spec, node } = world.machines[from];
    if (work === undefined || work.life !== lives) return;
    if (world.nowUs > work.untilUs)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} begins to run it ${world.nowUs - work.untilUs} µs after its time is up`,
        request,
      );
    // A memory that was made smaller than what comes promises nothing.
    if (node.config.parameters.maxRemembered < LEAST_REMEMBERED) return;
    work.runs++;
    this.jobs.set(n * world.machines.length + from, work);
    this.checked++;
    if (work.runs > work.askings.size)
      this.violate(
        world,
        `${labelOf(request)}: ${spec.name} runs it ${work.runs} times, and was asked ${work.askings.size} times`,
        request,
      );
  }
}

function keyOf({ machines }: World, { index }: UserRequest, node: number): number {
  return index * machines.length + node;
}
