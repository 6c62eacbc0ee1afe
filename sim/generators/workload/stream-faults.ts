import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { allLinksOf } from '../base/all-links.ts';
import { randomStream } from '../base/random-streams.ts';

/**
 * In half of the seeds, reorders, duplicates and loses the pieces of streams, and sometimes cancellations. Other
 * messages are unaffected, so the streams survive and have to be repaired.
 */
export function drawStreamFaults(
  { clusters }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'streamFaults');
  if (untilUs <= fromUs || draw(1) === 0) return [];
  const all = clusters.map(({ name }) => name);
  const only = ['RESPONSE/piece', ...(draw(1) === 0 ? ['REQUEST/cancel'] : [])];
  const links = { atUs: fromUs, untilUs, ...allLinksOf(all), only };
  const drawPpm = (): number => (5 + draw(25)) * 10_000;
  return [
    { kind: 'reorder', ...links, ppm: drawPpm(), byUs: (100 + draw(1_400)) * 1_000 },
    { kind: 'duplicate', ...links, ppm: drawPpm() },
    { kind: 'loss', ...links, ppm: drawPpm() },
  ];
}
