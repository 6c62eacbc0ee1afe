/** Explains why no fleet meets the goal, from the warnings and metrics of the two largest. */
import type { VariantReport } from '../../sim/study/report.ts';
import type { Fleet } from '../../sim/study/sizing.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** The least rises that count, in percentage points. */
const LEAST_GAIN = { withinObjective: 0.1, answered: 1 } as const;
/** The least fall in a latency that counts, as a fraction. */
const LEAST_SPEEDUP = 0.05;
/** The slots are full if the nodes are busy for this percentage of the run, and then use this fraction of them. */
const FULL = { utilisation: 50, slots: 0.8 } as const;

const LATENCIES = ['half answered within, s', 'time to first token p50, s', 'time per output token p50, ms'];

const CAUSES: readonly (readonly [kind: string, text: string])[] = [
  ['prompts-refused', 'Prompts were refused as too long, which more nodes cannot fix; see the warning.'],
  ['stream-limit', 'Streams failed at the time limit; see the warning.'],
  ['answers-cut', 'Answers were also cut short, so the real load is higher; see the warning.'],
];

/** The means of a metric in the second largest fleet and in the largest. A missing one is NaN. */
type MeansOf = (metric: string) => readonly [before: number, last: number];

export function explainMiss(variants: readonly VariantReport[], fleets: readonly Fleet[]): string[] {
  const largest = fleets.at(-1)!;
  const meanOf = (fleet: Fleet | undefined, metric: string): number =>
    (fleet && variants[fleet.variant].measures[metric]?.mean) ?? NaN;
  const meansOf: MeansOf = (metric) => [meanOf(fleets.at(-2), metric), meanOf(largest, metric)];
  const causes = CAUSES.filter(([kind]) => largest.warnings.includes(kind)).map(([, text]) => text);
  const signs = listOverloadSigns(largest, meansOf);
  if (signs.length > 0) {
    const [hoursBefore, hours] = meansOf('GPU hours');
    const remedy =
      hours > 0 && hours === hoursBefore
        ? 'Its added nodes were never powered on, so check the cluster’s "scaling".'
        : 'Try larger fleets.';
    return [...causes, `The largest fleet is overloaded: ${signs.join(', and ')}. ${remedy}`];
  }
  return causes.length > 0 ? causes : describePlateau(meansOf, largest.metric);
}

/** The share within the objective stays at 0 while the queues grow, so it cannot show that more nodes help. */
function listOverloadSigns({ warnings }: Fleet, meansOf: MeansOf): string[] {
  const [before, answered] = meansOf('answered, %');
  const [, utilisation] = meansOf('utilisation, %');
  const [, occupancy] = meansOf('slot occupancy, %');
  return [
    ...(warnings.includes('memory') ? ['requests wait for KV cache memory'] : []),
    ...(utilisation >= FULL.utilisation && occupancy >= FULL.slots * utilisation
      ? ['its slots are full']
      : []),
    ...(answered - before >= LEAST_GAIN.answered && answered <= 100 - LEAST_GAIN.answered
      ? [`it answers ${formatFigure(answered)} % of requests, up from ${formatFigure(before)} %`]
      : []),
  ];
}

/** Latency also falls towards that of an idle node if that is too slow, so its fall does not show that more nodes suffice. */
function describePlateau(meansOf: MeansOf, share: string): string[] {
  const [before, last] = meansOf(share);
  if (!(last - before < LEAST_GAIN.withinObjective)) return [];
  const isFaster = LATENCIES.map(meansOf).some(([from, to]) => to < (1 - LEAST_SPEEDUP) * from);
  return [
    isFaster
      ? 'Latency still falls, but the share does not rise. More nodes help only if an idle one meets the objective, so first try a very low rate.'
      : 'Neither the share nor the latency improves, so check that an idle node can meet the objective.',
  ];
}
