/** Repeats a recorded run to obtain the trace lines that it did not store. */
import { Tracer, type EnvelopeLine } from '../record/tracer.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { World } from '../world/world.ts';
import { planRecoveryPhase } from '../generators/base/recovery-phase.ts';
import { needsHistory, releasableUntilUs } from './retention.ts';

export interface RetraceOptions {
  /** The range of times whose lines are wanted. */
  readonly fromUs: number;
  readonly untilUs: number;
  /** Where the rerun ends: at this time, or after this many events if the original run was interrupted. */
  readonly endUs: number;
  readonly events: number;
  /** The body of a line is valid only during the call. */
  onLine(line: EnvelopeLine): void;
  /** Receives the share of the rerun that is done, from 0 to 1. */
  onProgress(share: number): void;
}

const EVENTS_PER_TURN = 20_000;

class RangeTracer extends Tracer {
  private readonly onLine: (line: EnvelopeLine) => void;

  constructor({ fromUs, untilUs, onLine }: RetraceOptions) {
    super();
    this.fromUs = fromUs;
    this.untilUs = untilUs;
    this.onLine = onLine;
  }

  protected write(line: EnvelopeLine): void {
    this.onLine(line);
  }
}

/**
 * Simulates a scenario without invariant checks, which do not influence a run, and returns its digest.
 * @throws ExtensionError if the scenario needs an extension that this thread has not loaded
 */
export function retrace(scenario: ResolvedScenario, options: RetraceOptions): string {
  const { endUs, events } = options;
  const world = new World(planRecoveryPhase(scenario), new RangeTracer(options));
  const isReleasing = !needsHistory(scenario);
  if (isReleasing) world.users.log.all = null;
  world.start();
  while (world.nextUs <= endUs && world.events < events) {
    world.run(endUs, Math.min(EVENTS_PER_TURN, events - world.events));
    if (isReleasing) world.users.log.release(releasableUntilUs(world));
    options.onProgress(Math.max(0, world.nowUs) / Math.max(1, endUs));
  }
  return world.digest();
}
