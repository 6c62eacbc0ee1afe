import { DEFAULT_DEMAND, type DemandView, type RequestSize } from '../../extensions/demand-model.ts';
import type { ResultCheck } from '../../extensions/guard.ts';
import { KeyedRandom } from '../../extensions/random.ts';
import { Policy, type PolicyRun } from '../../extensions/policy.ts';
import type { ResolvedWorkload } from '../../scenario/resolved.ts';

/** Salts for the model's random streams. They differ from those in `users.ts`. */
const GAP = 201;
const SIZE = 202;

/** These are the limits for a scenario's own demands. */
const MOST_TOKENS = 10_000_000;
const MOST_PER_SECOND = 100_000;

/** Applies a group's demand model to the gaps and sizes that `Users` samples. */
export class Demand {
  private readonly run: PolicyRun;
  private readonly workload: ResolvedWorkload;
  private readonly root: number;
  private readonly model: Policy<'demandModels'>;

  constructor(run: PolicyRun, workload: ResolvedWorkload, root: number) {
    this.run = run;
    this.workload = workload;
    this.root = root;
    this.model = new Policy(
      run,
      'demandModels',
      workload.demandModel ?? { name: DEFAULT_DEMAND, parameters: {} },
    );
  }

  /** Returns the time from `afterUs` until request number `index`. */
  gapUs(index: number, afterUs: number, usualUs: number): number {
    if (this.model.definition.gap === undefined) return usualUs;
    const { meanGapUs, fromUs } = this.workload;
    const view = { ...this.viewAt(index, afterUs), meanGap: meanGapUs / 1e6, usualGap: usualUs / 1e6 };
    const check: ResultCheck = (gap) => {
      if (typeof gap !== 'number' || !(gap >= 0)) return 'a number of seconds of at least 0';
      // Without this limit, gaps of zero would stop simulated time.
      const isTooFast = index > MOST_PER_SECOND * (1 + (afterUs - fromUs) / 1e6);
      return isTooFast ? `gaps that give at most ${MOST_PER_SECOND} requests per second` : null;
    };
    const random = new KeyedRandom(this.root, index, GAP);
    const gap = this.model.call(random, (own, context) => own.gap!(view, context), check);
    return Math.round(gap * 1e6);
  }

  sizeOf(index: number, usual: RequestSize): RequestSize {
    if (this.model.definition.size === undefined) return usual;
    const view = { ...this.viewAt(index, this.run.nowUs), ...usual };
    const random = new KeyedRandom(this.root, index, SIZE);
    const size = this.model.call(random, (own, context) => own.size!(view, context), expectSize);
    return {
      contextTokens: Math.round(size.contextTokens),
      generatedTokens: Math.round(size.generatedTokens),
    };
  }

  private viewAt(index: number, atUs: number): DemandView {
    return { cluster: this.workload.cluster, people: this.workload.users, time: atUs / 1e6, index };
  }
}

const expectSize: ResultCheck = (result) => {
  const { contextTokens, generatedTokens } = (result ?? {}) as Partial<RequestSize>;
  const isValid = [contextTokens, generatedTokens].every(
    (tokens) => typeof tokens === 'number' && tokens >= 0 && tokens <= MOST_TOKENS,
  );
  return isValid ? null : `{ contextTokens, generatedTokens }, each from 0 to ${MOST_TOKENS}`;
};
