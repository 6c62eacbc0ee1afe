import { seriesAt } from '../base/series.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { PolicyContext, ResolvedUse, RunContext } from './definition.ts';
import { describeValue, guard, type ResultCheck } from './guard.ts';
import type { Definitions, Kind } from './kinds.ts';
import type { Random } from './random.ts';
import { findDefinition, type Found } from './registry.ts';

/** A message-level run. A `World` is one. */
export interface PolicyRun {
  readonly scenario: ResolvedScenario;
  readonly nowUs: number;
}

/** One use of a definition in one run, with its parameters and its state. It holds no closure, so checkpoints can copy it. */
export class Policy<K extends Kind> {
  private readonly run: PolicyRun;
  private readonly found: Found<K>;
  private readonly parameters: ResolvedUse['parameters'];
  private readonly state = {};

  constructor(run: PolicyRun, kind: K, { name, parameters }: ResolvedUse) {
    this.run = run;
    this.found = findDefinition(run.scenario, kind, name);
    this.parameters = parameters;
  }

  get definition(): Definitions[K] {
    return this.found.definition;
  }

  call<T>(
    random: Random,
    invoke: (definition: Definitions[K], context: PolicyContext) => T,
    check: ResultCheck,
  ): T {
    const { run, found, state } = this;
    const context = { parameters: { ...this.parameters }, random, state, ...timeContextOf(run) };
    return guard(found, run, () => invoke(found.definition, context), check);
  }
}

export function timeContextOf({ scenario, nowUs }: PolicyRun): Pick<RunContext, 'time' | 'series'> {
  const series = (name: string, time = nowUs / 1e6): number => {
    const all = scenario.series ?? {};
    if (!Object.hasOwn(all, name)) {
      const known = Object.keys(all).join(', ') || 'none';
      throw new RangeError(`there is no series ${describeValue(name)}; the scenario's "series" has ${known}`);
    }
    if (!Number.isFinite(time)) throw new RangeError(`the time is ${describeValue(time)}; expected seconds`);
    return seriesAt(all[name], Math.round(time * 1e6));
  };
  return { time: nowUs / 1e6, series };
}
