import type { Peer } from '../../../core/kernel/peers.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { NEVER_US } from '../../../formats/units.ts';
import { log } from '../../base/arithmetic.ts';
import { isTraced } from '../../base/trace-rows.ts';
import { drawKeyed, valueAtQuantile } from '../../engine/seeds.ts';
import type { ResolvedWorkload } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';
import { GAP, type Group } from './request-sampling.ts';
import type { UserRequest } from './user-request.ts';

/** The shortest pause after a request that got no answer. Without it, `think: 0s` would flood a refusing gateway. */
const FAILURE_PAUSE_US = 1_000_000;

/** A sequence of requests: those of a whole group (open loop), or of one person who waits for each answer (closed loop). */
interface Source {
  readonly workload: number;
  readonly person?: Peer;
  /** The number of the next request in its group. It depends only on the person and their turn, so variants stay paired. */
  n: number;
}

/** Turns a random 32-bit word into a gap, in ppm of the mean. A table would cut off the tail of exponential gaps. */
function sampleGapPpm({ isPoisson, gapQuantiles }: ResolvedWorkload, word: number): number {
  return isPoisson ? -1_000_000 * log(1 - word / 4294967296) : valueAtQuantile(gapQuantiles, word);
}

/** Decides when users send requests. A slot is the index of a source, and the slot after the last ends the warm-up. */
export class Arrivals {
  private readonly world: World;
  private readonly groups: readonly Group[];
  private readonly sources: readonly Source[];
  /** The slots of the people who are waiting, by their first attempt. */
  private readonly waiting = new Map<UserRequest, number>();

  constructor(world: World, groups: readonly Group[]) {
    this.world = world;
    this.groups = groups;
    this.sources = groups.flatMap(({ workload: { thinkUs }, users }, workload): Source[] =>
      thinkUs === undefined ? [{ workload, n: 0 }] : users.map((person, n) => ({ workload, person, n })),
    );
  }

  start(): void {
    const { world, groups, sources } = this;
    for (const [slot, { workload }] of sources.entries())
      if (world.owns(groups[workload])) this.schedule(slot, groups[workload].workload.fromUs);
    const { warmUpUs } = world.scenario;
    if (warmUpUs !== undefined && groups.length > 0 && world.owns(groups[0]))
      world.schedulePlan(world.users, warmUpUs, groups[0].users[0], 2 * sources.length);
  }

  act(slot: number): void {
    const { users, serving, nowUs } = this.world;
    if (slot === this.sources.length) return serving.endWarmUp();
    const source = this.sources[slot];
    const { workload, n, person } = source;
    const request = users.ask(workload, n, person);
    source.n += person === undefined ? 1 : this.groups[workload].users.length;
    if (person === undefined) this.schedule(slot, nowUs);
    else if (request === null) this.schedule(slot, nowUs, FAILURE_PAUSE_US);
    else this.waiting.set(request, slot);
  }

  /** Called when the last attempt of a request has ended. */
  onFinished(request: UserRequest): void {
    const first = request.first ?? request;
    const slot = this.waiting.get(first);
    if (slot === undefined) return;
    this.waiting.delete(first);
    this.schedule(slot, this.world.nowUs, request.code === OK ? 1 : FAILURE_PAUSE_US);
  }

  private schedule(slot: number, afterUs: number, leastGapUs = 0): void {
    const { workload: i, n, person } = this.sources[slot];
    const group = this.groups[i];
    const { workload, root, demand, rows, users } = group;
    const meanUs = workload.thinkUs ?? workload.meanGapUs;
    if (meanUs === NEVER_US) return;
    const gapPpm = sampleGapPpm(workload, drawKeyed(root, n, GAP));
    group.row = rows.read();
    const atUs = isTraced(workload)
      ? (group.row?.atUs ?? Infinity)
      : afterUs + Math.max(leastGapUs, demand.gapUs(n, afterUs, Math.floor((gapPpm * meanUs) / 1_000_000)));
    if (atUs < workload.untilUs)
      this.world.schedulePlan(this.world.users, atUs, person ?? users[0], 2 * slot);
  }
}
