import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { allLinksOf } from '../base/all-links.ts';
import { randomStream } from '../base/random-streams.ts';

/**
 * In half of the seeds, reorders, duplicates and loses the pieces of streams, and sometimes cancellations. Other
 * messages are unaffected, so the streams survive and have to be repaired. In half of those seeds, accelerators also
 * fail in mid-stream.
 */
export function drawStreamFaults(
  { clusters, nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'streamFaults');
  if (untilUs <= fromUs || draw(1) === 0) return [];
  const all = clusters.map(({ name }) => name);
  const only = ['RESPONSE/piece', ...(draw(1) === 0 ? ['REQUEST/cancel'] : [])];
  const drawPpm = (): number => (5 + draw(25)) * 10_000;
  const effects = [
    { kind: 'reorder', ppm: drawPpm(), byUs: (100 + draw(1_400)) * 1_000 },
    { kind: 'duplicate', ppm: drawPpm() },
    { kind: 'loss', ppm: drawPpm() },
  ] as const;
  const faults = effects.flatMap((effect) =>
    allLinksOf(all).map((links) => Object.assign({ atUs: fromUs, untilUs, only }, effect, links)),
  );
  const hosts = nodes.filter(({ compute }) => compute !== null).map(({ name }) => name);
  if (hosts.length === 0 || draw(1) === 0) return faults;
  const flap = { onUs: [200_000, 500_000], offUs: [2_000_000, 6_000_000] };
  return [
    ...faults,
    { kind: 'failingAccelerator', atUs: fromUs, untilUs, nodes: hosts, ppm: drawPpm(), flap },
  ];
}
