import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** The time in which a started node joins its cluster, and learns which versions are released. */
const STARTUP_US = 5 * SECOND_US;
const ABSENCE_US = 8 * SECOND_US;

/** In half of the seeds, a publishing node leaves and returns. It leaves early, while it alone has versions that await release. */
export function drawPublisherDeparture(
  { nodes }: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedOrder[] {
  const draw = randomStream(seed, 'publisherDepartures');
  const publishers = nodes.filter(
    ({ publishedModels = [], isAdmitted, joinsUs, leavesUs }) =>
      publishedModels.length > 0 && isAdmitted !== false && (joinsUs ?? leavesUs) === undefined,
  );
  const atUs = Math.max(fromUs, STARTUP_US);
  if (publishers.length === 0 || atUs + ABSENCE_US > untilUs || draw(1) > 0) return [];
  const { name } = publishers[draw(publishers.length - 1)];
  return [
    { kind: 'leave', atUs, nodes: [name] },
    { kind: 'join', atUs: atUs + ABSENCE_US, nodes: [name] },
  ];
}
