/** The running totals behind the serving metrics. Their difference between two times gives the metrics of that interval. */

/** In the order of `Frame.serving`. */
const PACKED_COUNTERS = [
  'gpuMs',
  'busyGpuMs',
  'slotMs',
  'busySlotMs',
  'promptTokens',
  'cachedTokens',
  'outputTokens',
  'judged',
  'good',
  'joules',
  'micrograms',
] as const;

/** Only the summary uses the further counters, so frames omit them. */
const COUNTERS = [...PACKED_COUNTERS, 'jobs', 'memoryWaitMs', 'preemptions'] as const;

export type ServingCounters = Record<(typeof COUNTERS)[number], number>;

export function packCounters(counters: ServingCounters): number[] {
  return PACKED_COUNTERS.map((name) => Math.round(counters[name]));
}

/** Returns the increase from one packed row to a later one. A missing row is all zeros. */
export function countersBetween(
  from: readonly number[] = [],
  until: readonly number[] = [],
): ServingCounters {
  return Object.fromEntries(
    COUNTERS.map((name, i) => [name, (until[i] ?? 0) - (from[i] ?? 0)]),
  ) as ServingCounters;
}

export function sumCounters(all: readonly ServingCounters[]): ServingCounters {
  return countersBetween(
    [],
    COUNTERS.map((name) => all.reduce((sum, one) => sum + one[name], 0)),
  );
}

export function subtractCounters(later: ServingCounters, earlier: ServingCounters): ServingCounters {
  return countersBetween(
    [],
    COUNTERS.map((name) => Math.max(0, later[name] - earlier[name])),
  );
}

export function percentOf(part: number, whole: number): number | null {
  return whole === 0 ? null : Math.min(100, (100 * part) / whole);
}
