/** The plain data that the policy explorer's worker sends to its page. */
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { Control } from '../../sim/scenario/resolve-explore.ts';
import type { Setting } from '../../sim/scenario/settings.ts';
import type { Mark } from '../figures/marks.ts';

/** The position of each slider, as an index into its values. */
export type Positions = readonly number[];

/** The parts of the page that no slider changes. */
export interface Plan {
  readonly file: string;
  readonly scenario: string;
  readonly question: string;
  readonly about: string;
  readonly currency: string;
  readonly controls: readonly Control[];
  readonly seeds: readonly number[];
  /** Names in `QUANTITIES`. Empty if the scenario has no subscribers. */
  readonly charts: readonly string[];
  /** The full names of the metrics to draw across a slider's range. */
  readonly metrics: readonly string[];
  /** The full names of the headline figures. */
  readonly headlines: readonly string[];
  /** The clusters with subscribers, by falling mean income. The income is null if it is unknown. */
  readonly clusters: readonly {
    readonly name: string;
    readonly label: string;
    readonly income: number | null;
  }[];
  readonly assumptions: readonly string[];
  /** Set if the scenario has a row for each real member. */
  readonly isPersonal: boolean;
}

/** The part of a run that is kept for every position of a slider. */
export type RunOutline = Pick<
  AggregateResult,
  'measurements' | 'events' | 'warnings' | 'typedWarnings' | 'reasons'
>;

export interface ExploredRun extends AggregateResult {
  readonly marks: readonly Mark[];
  /** False if there are no light or heavy users, because everyone in a cluster has the same demand. */
  readonly hasUnequalUse: boolean;
  /** Equal for two runs whose people value answers alike. */
  readonly preferences: string;
  /** Equal for two runs whose metrics cover the same months. */
  readonly period: string;
  /** The behaviours in force, each with its parameters. */
  readonly behaviours: readonly string[];
}

/** Runs that are paired by seed. `chosen` is the same list as `baseline` while nothing has been changed. */
export interface PairedRuns {
  readonly baseline: readonly ExploredRun[];
  readonly chosen: readonly ExploredRun[];
}

/** The runs at every position of one slider. A position without runs is invalid, or has not been simulated yet. */
export interface Scan {
  readonly control: Control;
  readonly runs: readonly (readonly RunOutline[])[];
  /** The reason why a position is invalid. */
  readonly errors: ReadonlyMap<number, string>;
}

export function hasInvalidRun(runs: readonly RunOutline[]): boolean {
  return runs.some(({ typedWarnings = [] }) => typedWarnings.some(({ type }) => type === 'invalid'));
}

/** Returns the runs at each position. A position gets none if the figures of one are invalid. */
export function listValidRuns({ runs }: Scan): Scan['runs'] {
  return runs.map((own) => (hasInvalidRun(own) ? [] : own));
}

/** Returns the overrides of the sliders that have left their baselines. */
export function settingsOf(controls: readonly Control[], positions: Positions): Setting[] {
  return controls.flatMap(({ paths, values, baseline }, i) =>
    positions[i] === baseline ? [] : paths.map((path) => ({ path, value: values[positions[i]] })),
  );
}

/** Formats a control's value for readers, e.g. `5 %`. */
export function formatPosition({ values }: Control, position: number): string {
  return String(values[position]).replace(/^(-?[\d.]+)(?=[%a-z])/i, '$1\u00a0');
}

export function labelOfCluster({ clusters }: Plan, name: string): string {
  return clusters.find((one) => one.name === name)?.label ?? name;
}
