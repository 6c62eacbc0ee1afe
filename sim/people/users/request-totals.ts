import { ERROR_CODES, OK, STAGES } from '../../../core/schema/outcomes.ts';
import { Distribution } from '../../base/distribution.ts';
import { phaseAt, type Phase } from '../../base/phases.ts';
import type { ResolvedLevel } from '../../scenario/expect/resolved-expectations.ts';
import type { World } from '../../world/world.ts';
import type { UserRequest } from './user-request.ts';
import { isInRegion } from '../../base/success-rates.ts';

/** The outcomes of a set of finished requests. */
export class Outcomes {
  ended = 0;
  /** The answers that a server's limit cut short. `counts` has them under OK. */
  cut = 0;
  /** By OK or error code. */
  readonly counts: Record<string, number> = {};
  /** The latencies of the successful requests. */
  readonly latencyUs = new Distribution();

  static sum(parts: readonly Outcomes[]): Outcomes {
    const sum = new Outcomes();
    for (const { ended, cut, counts, latencyUs } of parts) {
      sum.ended += ended;
      sum.cut += cut;
      for (const [name, count] of Object.entries(counts)) sum.counts[name] = (sum.counts[name] ?? 0) + count;
      sum.latencyUs.merge(latencyUs);
    }
    return sum;
  }

  add({ code, askedUs, endedUs, isCut }: UserRequest): void {
    this.ended++;
    if (isCut === true) this.cut++;
    this.counts[ERROR_CODES[code]] = (this.counts[ERROR_CODES[code]] ?? 0) + 1;
    if (code === OK) this.latencyUs.add(endedUs - askedUs);
  }
}

type Phased = Record<Phase, Outcomes>;

/** Running totals of the finished requests. Summaries and verdicts read these, so a run need not keep its requests. */
export class RequestTotals {
  readonly all = new Outcomes();
  readonly servedBy = { local: 0, cluster: 0, federation: 0 };
  /** The context and generated tokens of all answers. */
  tokens = 0;
  firstAskedUs = Infinity;
  lastAskedUs = 0;
  /** The times to first token of successful streams. Null until a streamed request has ended. */
  firstTokenUs: Distribution | null = null;
  /** The time that each answer took. That of a stream starts at its first token, and so leaves out the queue. */
  readonly answerUs = new Distribution();
  /** By the user's home region, or by service level. */
  private readonly groups = new Map<string | ResolvedLevel, Phased>();
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
  }

  add(request: UserRequest): void {
    const { world } = this;
    const { answer, askedUs, cluster } = request;
    this.all.add(request);
    this.firstAskedUs = Math.min(this.firstAskedUs, askedUs);
    this.lastAskedUs = Math.max(this.lastAskedUs, askedUs);
    if (answer !== null) {
      this.servedBy[STAGES[answer.stage]]++;
      this.tokens += answer.contextTokens + answer.generatedTokens;
      this.answerUs.add(request.endedUs - (request.firstTokenUs ?? askedUs));
    }
    if (request.want.isStreamed === true) {
      this.firstTokenUs ??= new Distribution();
      if (answer !== null) this.firstTokenUs.add(request.firstTokenUs! - askedUs);
    }
    const phase = phaseAt(world, askedUs);
    this.of(world.scenario.clusters[cluster].region)[phase].add(request);
    for (const level of world.scenario.expectations.levels ?? [])
      if (isInScope(world, level, request)) this.of(level)[phase].add(request);
  }

  /** Returns the outcomes of a home region or of a service level's scope, by the phase in which the requests were sent. */
  of(group: string | ResolvedLevel): Readonly<Phased> {
    let phased = this.groups.get(group);
    if (phased === undefined) {
      phased = {
        before: new Outcomes(),
        during: new Outcomes(),
        between: new Outcomes(),
        after: new Outcomes(),
      };
      this.groups.set(group, phased);
    }
    return phased;
  }

  /** A new fault turns the time after the earlier faults into time between faults. */
  onFaultBegun(): void {
    for (const phased of this.groups.values()) {
      if (phased.after.ended === 0) continue;
      phased.between = Outcomes.sum([phased.between, phased.after]);
      phased.after = new Outcomes();
    }
  }
}

/** Returns true if a request is within a service level's time window and region. */
export function isInScope(
  { scenario }: World,
  level: ResolvedLevel,
  { askedUs, cluster }: UserRequest,
): boolean {
  if (askedUs < (level.fromUs ?? 0) || askedUs >= (level.untilUs ?? Infinity)) return false;
  return isInRegion(level, scenario.clusters[cluster].region);
}
