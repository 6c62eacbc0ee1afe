/** Gives the variants that leave their times to Watershed (`duration: auto`) the same ones, so that they stay comparable. */
import { max } from 'd3-array';
import { formatTime } from '../base/run-times.ts';
import type { Setting } from '../scenario/settings.ts';
import type { Variant } from './variant.ts';

const PATHS = { warmUpUs: 'warmUp', measuredUs: 'measure' } as const;

/** Returns for each variant the settings that raise its chosen times to the longest that any variant chose. */
export function listCommonTimes(variants: readonly Variant[]): Setting[][] {
  const longest = (['warmUpUs', 'measuredUs'] as const).map((field) => ({
    field,
    us: max(variants, ({ scenario }) => scenario.chosenTimes?.[field]) ?? 0,
  }));
  return variants.map(({ scenario }) =>
    longest
      .filter(({ field, us }) => (scenario.chosenTimes?.[field] ?? us) < us)
      .map(({ field, us }) => ({ path: PATHS[field], value: formatTime(us) })),
  );
}

/** Returns a sentence for each set of times that was chosen. */
export function describeChosenTimes(variants: readonly Variant[]): string[] {
  const sentences = variants
    .filter(({ scenario }) => scenario.chosenTimes !== undefined)
    .map(({ scenario: { warmUpUs = 0, workloads } }) => {
      const measuredUs = max(workloads, ({ untilUs }) => untilUs - warmUpUs) ?? 0;
      return `Each run warms up for ${formatTime(warmUpUs)}, and then measures the requests of ${formatTime(measuredUs)}.`;
    });
  return [...new Set(sentences)];
}
