import type { HookContext } from '../extensions/definition.ts';
import { DEFAULT_DEMAND, type DemandView, type RequestSize } from '../extensions/demand-model.ts';
import { guard, type ResultCheck, type RunPosition } from '../extensions/guard.ts';
import { KeyedRandom } from '../extensions/random.ts';
import { findDefinition, type Found } from '../extensions/registry.ts';
import type { ResolvedWorkload } from '../scenario/resolved.ts';

/** Salts for the model's random streams. They differ from those in `users.ts`. */
const GAP = 201;
const SIZE = 202;

/** These are the limits for a scenario's own demands. */
const MOST_TOKENS = 10_000_000;
const MOST_PER_SECOND = 100_000;

/** Applies a group's demand model to the gaps and sizes that `Users` samples. */
export class Demand {
  private readonly run: RunPosition;
  private readonly workload: ResolvedWorkload;
  private readonly root: number;
  private readonly found: Found<'demandModels'>;

  constructor(run: RunPosition, workload: ResolvedWorkload, root: number) {
    this.run = run;
    this.workload = workload;
    this.root = root;
    this.found = findDefinition(run.scenario, 'demandModels', workload.demandModel?.name ?? DEFAULT_DEMAND);
  }

  /** Returns the time from `afterUs` until request number `index`. */
  gapUs(index: number, afterUs: number, usualUs: number): number {
    const { definition } = this.found;
    if (definition.gap === undefined) return usualUs;
    const { meanGapUs, fromUs } = this.workload;
    const view = { ...this.viewAt(index, afterUs), meanGap: meanGapUs / 1e6, usualGap: usualUs / 1e6 };
    const check: ResultCheck = (gap) => {
      if (typeof gap !== 'number' || !(gap >= 0)) return 'a number of seconds of at least 0';
      // Without this limit, gaps of zero would stop simulated time.
      const isTooFast = index > MOST_PER_SECOND * (1 + (afterUs - fromUs) / 1e6);
      return isTooFast ? `gaps that give at most ${MOST_PER_SECOND} requests per second` : null;
    };
    const gap = guard(this.found, this.run, () => definition.gap!(view, this.contextOf(index, GAP)), check);
    return Math.round(gap * 1e6);
  }

  sizeOf(index: number, usual: RequestSize): RequestSize {
    const { definition } = this.found;
    if (definition.size === undefined) return usual;
    const view = { ...this.viewAt(index, this.run.nowUs), ...usual };
    const call = (): RequestSize => definition.size!(view, this.contextOf(index, SIZE));
    const size = guard(this.found, this.run, call, expectSize);
    return {
      contextTokens: Math.round(size.contextTokens),
      generatedTokens: Math.round(size.generatedTokens),
    };
  }

  private viewAt(index: number, atUs: number): DemandView {
    return { cluster: this.workload.cluster, people: this.workload.users, time: atUs / 1e6, index };
  }

  private contextOf(index: number, salt: number): HookContext {
    const parameters = { ...this.workload.demandModel?.parameters };
    return { parameters, random: new KeyedRandom(this.root, index, salt) };
  }
}

const expectSize: ResultCheck = (result) => {
  const { contextTokens, generatedTokens } = (result ?? {}) as Partial<RequestSize>;
  const isValid = [contextTokens, generatedTokens].every(
    (tokens) => typeof tokens === 'number' && tokens >= 0 && tokens <= MOST_TOKENS,
  );
  return isValid ? null : `{ contextTokens, generatedTokens }, each from 0 to ${MOST_TOKENS}`;
};
