/** A scenario with controls. The command line uses it to check the controls, and the page's worker to run them. */
import { sum } from 'd3-array';
import { parseSource, problemOfFile, SourcePath, type Source } from '../../formats/source.ts';
import { countWarmUpMonths } from '../../sim/aggregate/calendar.ts';
import { hasUnequalUse } from '../../sim/aggregate/measurements.ts';
import { simulateAggregate, type AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { ResolvedUse } from '../../sim/extensions/definition.ts';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import { Problems } from '../../sim/scenario/problems.ts';
import { resolveExplore, type ExploreSection } from '../../sim/scenario/resolve-explore.ts';
import { resolveScenarioText, type ScenarioFiles } from '../../sim/scenario/resolve-text.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import type { Setting } from '../../sim/scenario/settings.ts';
import { CLUSTER_SEATS } from '../../sim/study/decision-metrics.ts';
import { marksOf } from '../figures/marks.ts';
import { QUANTITIES } from '../figures/months.ts';
import { describePreferences } from './comparability.ts';
import { metricOf } from './effects.ts';
import { settingsOf, type ExploredRun, type Plan, type Positions } from './plan.ts';

const MAX_CACHED = 256;
const DEFAULT_SEEDS = 8;
const DEFAULT_CHARTS = ['demand-met', 'cash'];
const SERVICE_METRICS = ['consumer surplus', 'costs covered'];
const VOTE_METRICS = ['captured', 'blocked'];
/** Demand met can rise while light users leave, so these two always appear together. */
const FIRST_HEADLINES = ['demand met', 'subscription rate'];
const LAST_HEADLINES = [...SERVICE_METRICS, ...VOTE_METRICS, 'total welfare'];
const MAX_HEADLINES = 4;

export class Explorable {
  /** The scenario as it is written. */
  readonly scenario: ResolvedScenario;
  readonly section: ExploreSection;
  private readonly source: Source;
  /** By the sliders' positions. Every seed needs the same scenario. */
  private readonly resolved = new Map<string, ResolvedScenario>();
  private readonly load: (settings: readonly Setting[]) => ResolvedScenario;

  /** Throws ScenarioError. */
  constructor(path: string, text: string, files: ScenarioFiles) {
    // Parsing the YAML again would take about as long as a run.
    const parsed = new Map<string, ReturnType<typeof parseSource>>();
    const parse: typeof parseSource = (file, content) =>
      parsed.get(file) ?? parsed.set(file, parseSource(file, content)).get(file)!;
    // Aggregate mode has no random faults to expand.
    this.load = (settings) =>
      resolveScenarioText(text, path, { settings }, (same) => same, { ...files, parse });
    this.scenario = this.load([]);
    if (this.scenario.aggregate === undefined) {
      const hint = 'To change and rerun this scenario, use watershed playground.';
      throw new ScenarioError([
        problemOfFile(path, 'the explorer cannot run the message level', '"fidelity: aggregate"', hint),
      ]);
    }
    this.source = parse(path, text).source!;
    this.section = resolveExplore(this.source, new Problems());
  }

  /** Throws ScenarioError if the values are invalid together. */
  resolve(positions: Positions): ResolvedScenario {
    const key = positions.join();
    const scenario = this.resolved.get(key) ?? this.load(settingsOf(this.section.controls, positions));
    if (this.resolved.size >= MAX_CACHED) this.resolved.clear();
    this.resolved.set(key, scenario);
    return scenario;
  }

  /** Runs the baseline once, to learn its metrics. Throws ScenarioError for an unknown name or an invalid range. */
  plan(): Plan {
    const { scenario, section, source } = this;
    const problems = new Problems();
    const place = new SourcePath(source, ['explore']);
    this.checkRanges(place.at('controls'), problems);
    const run = simulateAggregate(scenario);
    const clusters = listClusters(scenario, run);
    const choose = (
      key: 'charts' | 'metrics',
      known: readonly string[],
      usual: readonly string[],
    ): string[] => {
      const short = known.map((name) => name.split(', ')[0]);
      return (section[key] ?? usual).flatMap((name, i) => {
        const found = findName(known, name);
        if (found === undefined && section[key] !== undefined)
          problems.addUnknown(place.at(key, i), key === 'charts' ? 'monthly chart' : 'metric', name, short);
        return found ?? [];
      });
    };
    const hasPeople = clusters.length > 0;
    const charts = choose('charts', hasPeople ? QUANTITIES.map(({ name }) => name) : [], DEFAULT_CHARTS);
    const names = run.measurements.map(({ metric }) => metric.name);
    const seats = names.filter((name) => CLUSTER_SEATS.test(name));
    const metrics = choose('metrics', names, hasPeople ? SERVICE_METRICS : [...seats, ...VOTE_METRICS]);
    if (problems.list.length > 0) throw new ScenarioError(problems.list);
    const coverageOf = (name: string): string | undefined => metricOf([run], name)!.coverage;
    const headlines = [...FIRST_HEADLINES, ...metrics, ...LAST_HEADLINES].flatMap(
      (name) => findName(names, name) ?? [],
    );
    return {
      file: source.file,
      scenario: scenario.name,
      question: section.question ?? scenario.name,
      about: scenario.about,
      currency: run.currency,
      controls: section.controls,
      seeds: Array.from({ length: section.seeds ?? DEFAULT_SEEDS }, (_, i) => scenario.seed + i),
      charts,
      metrics: [...new Set(metrics.flatMap((name) => [name, coverageOf(name) ?? name]))],
      headlines: [...new Set(headlines)].slice(0, MAX_HEADLINES),
      clusters,
      assumptions: section.assumptions ?? [],
      isPersonal: hasMemberRows(scenario),
    };
  }

  /** Reports the first invalid position of each slider, with the other sliders at their baselines. */
  private checkRanges(place: SourcePath, problems: Problems): void {
    const { controls } = this.section;
    const baselines = controls.map(({ baseline }) => baseline);
    for (const [i, { name, values }] of controls.entries())
      try {
        for (const position of values.keys()) this.resolve(baselines.with(i, position));
      } catch (error) {
        if (!(error instanceof ScenarioError)) throw error;
        const [{ found, expected }] = error.problems;
        problems.addOfKey(place.at(name), `this control has an invalid position: ${found}`, expected);
      }
  }
}

/** `name` may lack its unit. */
function findName(known: readonly string[], name: string): string | undefined {
  return known.find((one) => one === name || one.split(', ')[0] === name);
}

function listClusters({ clusters }: ResolvedScenario, run: AggregateResult): Plan['clusters'] {
  return clusters
    .flatMap(({ name, label }) => {
      if (!run.cohorts.some((one) => one.cluster === name && one.subscriberMonths > 0)) return [];
      const own = run.quintiles.filter(({ cluster }) => cluster === name);
      const subscribed = sum(own, ({ subscriberMonths }) => subscriberMonths);
      return { name, label, income: subscribed === 0 ? null : sum(own, ({ income }) => income) / subscribed };
    })
    .sort((a, b) => (b.income ?? 0) - (a.income ?? 0));
}

export function describeRun(scenario: ResolvedScenario, result: AggregateResult): ExploredRun {
  const behaviours = Object.entries(scenario.aggregate!).flatMap(([key, value]) => {
    const { name, parameters } = (value ?? {}) as Partial<ResolvedUse>;
    if (parameters === undefined) return [];
    return [`${key}: ${name}`, ...Object.entries(parameters).map((pair) => pair.join(' '))].join(', ');
  });
  const warnings = [...result.warnings, ...(scenario.notes ?? [])];
  return {
    ...result,
    warnings,
    marks: marksOf(result, scenario),
    hasUnequalUse: hasUnequalUse(scenario),
    preferences: describePreferences(scenario),
    period: `${countWarmUpMonths(scenario)} to ${result.months.at(-1)?.month}`,
    behaviours,
  };
}
