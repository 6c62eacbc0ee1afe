export interface MetricInfo {
  /** Identifies the metric in URLs. */
  readonly id: string;
  readonly group: 'Load' | 'Requests' | 'Serving' | 'Network' | 'Pods' | 'Money';
  readonly label: string;
  readonly unit: string;
  /** A sentence that says what is measured. */
  readonly about: string;
  /** True if a value holds from its time until the next point. */
  readonly isStep?: boolean;
}

/** A range of times, divided into at most `parts` intervals. */
export interface Range {
  readonly fromUs: number;
  readonly untilUs: number;
  readonly parts: number;
}

/** The value is null where nothing was measured. */
export type Point = readonly [timeUs: number, value: number | null];

/** Points in time order, by cluster name. */
export type Lines = ReadonlyMap<string, readonly Point[]>;

export interface Metric {
  readonly info: MetricInfo;
  read(range: Range): Lines | Promise<Lines>;
}

/** The answer to `api/series`. */
export interface Series extends MetricInfo {
  readonly lines: readonly { readonly cluster: string; readonly points: readonly Point[] }[];
}

const SECOND_US = 1_000_000;

/** Groups values by cluster and by intervals of whole seconds. An interval includes its end, and is plotted there. */
export class Intervals {
  private readonly widthUs: number;
  private readonly first: number;
  private readonly untilUs: number;
  private readonly values = new Map<string, number[][]>();

  constructor({ fromUs, untilUs, parts }: Range, clusters: readonly { readonly name: string }[]) {
    this.widthUs = Math.max(1, Math.ceil((untilUs - fromUs) / parts / SECOND_US)) * SECOND_US;
    this.first = Math.max(1, Math.ceil(fromUs / this.widthUs));
    this.untilUs = untilUs;
    const length = Math.max(0, Math.ceil(untilUs / this.widthUs) - this.first + 1);
    for (const { name } of clusters)
      this.values.set(
        name,
        Array.from({ length }, () => []),
      );
  }

  /** The start of the first interval, which can be before the start of the range. */
  get fromUs(): number {
    return (this.first - 1) * this.widthUs;
  }

  add(cluster: string, timeUs: number, value: number): void {
    const index = Math.max(1, Math.ceil(timeUs / this.widthUs)) - this.first;
    if (timeUs <= this.untilUs) this.values.get(cluster)?.[index]?.push(value);
  }

  /** Reduces each interval to one value. `seconds` is the length of the interval. */
  lines(reduce: (values: number[], seconds: number) => number | null): Lines {
    const pointOf = (values: number[], i: number): Point => {
      const startUs = this.fromUs + i * this.widthUs;
      const endUs = Math.min(startUs + this.widthUs, this.untilUs);
      return [endUs, reduce(values, (endUs - startUs) / SECOND_US)];
    };
    return new Map([...this.values].map(([cluster, all]) => [cluster, all.map(pointOf)]));
  }
}

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

export function meanOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : sumOf(values) / values.length;
}
