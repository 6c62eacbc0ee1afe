import { MS_US, SECOND_US } from '../../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import type { Deciding } from './governance.ts';
import { diceFor } from '../random-streams.ts';

const MOST_HARMED = 3;
/** A crash while a teller has its vote written. */
const AT_WORK = ['before-sync', 'before-ack'] as const;

/** When a ballot ends, and who counts it. */
interface Ending {
  readonly endUs: number;
  readonly ballotUs: number;
  readonly tellers: readonly string[];
  readonly clusters: readonly string[];
}

/**
 * Tellers agree within seconds after a ballot, and it is then that they could go wrong. Where a scenario has operators decide, chance
 * harms them just then under most seeds: some are cut off with ballots that the others lack, their messages are late or lost, they crash
 * while they write, lose what they have written, or have no room for it.
 */
export function drawCountings(
  { clusters, assemblies = [], nodes, swarm, seed }: ResolvedScenario,
  deciding: Deciding,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): ResolvedFault[] {
  const draw = diceFor(seed, 'countings');
  if (swarm !== undefined || clusters.every(({ governance }) => governance === undefined)) return [];
  const endings = Object.entries(deciding).flatMap(([name, { proposals, tracks, tellers }]): Ending[] => {
    const members = assemblies.find((one) => one.name === name)?.members.map(({ cluster }) => cluster) ?? [
      name,
    ];
    return proposals.flatMap((proposal) => {
      const { discussionUs, ballotUs } = tracks.find((track) => track.name === proposal.track)!;
      const endUs = proposal.atUs + discussionUs + ballotUs;
      const isInTime = endUs - ballotUs > fromUs && endUs < untilUs - SECOND_US;
      return isInTime ? [{ endUs, ballotUs, tellers, clusters: [...new Set(members)] }] : [];
    });
  });
  if (endings.length === 0) return [];
  const count = draw(3) === 0 ? 0 : 1 + draw(MOST_HARMED - 1);
  const drawn = Array.from({ length: count }).flatMap(() =>
    drawHarm(endings[draw(endings.length - 1)], nodes, draw),
  );
  // What begins too early or ends too late is cut short.
  return [...drawn, ...drawFullTeller(endings, seed)].flatMap((fault) => {
    const atUs = Math.max(fromUs, fault.atUs);
    const endsUs = Math.min(untilUs, fault.untilUs);
    return atUs < endsUs ? [{ ...fault, atUs, untilUs: endsUs } as ResolvedFault] : [];
  });
}

type Harm = ResolvedFault & { readonly untilUs: number };

/** Under a third of the seeds the disk of a teller is full while it counts, and then has room again. */
function drawFullTeller(endings: readonly Ending[], seed: number): Harm[] {
  const draw = diceFor(seed, 'fullTellers');
  const { endUs, tellers } = endings[draw(endings.length - 1)];
  const nodes = [tellers[draw(tellers.length - 1)]];
  const untilUs = endUs + (1 + draw(9)) * SECOND_US;
  return draw(2) === 0 ? [{ kind: 'fullDisk', atUs: endUs - SECOND_US, untilUs, nodes }] : [];
}

function drawHarm(
  { endUs, ballotUs, tellers, clusters }: Ending,
  all: ResolvedScenario['nodes'],
  draw: (most: number) => number,
): Harm[] {
  const nodes = all.filter(({ cluster }) => clusters.includes(cluster));
  const teller = [tellers[draw(tellers.length - 1)]];
  const what = draw(8);
  if (what <= 1) {
    // Of several clusters now and then one as a whole: what its operators say nobody else hears.
    const alone = clusters.length > 1 && draw(2) > 0 ? clusters[draw(clusters.length - 1)] : null;
    const isCutOff = ({ name, cluster }: (typeof nodes)[number]): boolean =>
      alone === null ? teller.includes(name) || draw(2) === 0 : cluster === alone;
    const from = nodes.filter(isCutOff).map(({ name }) => name);
    const to = nodes.map(({ name }) => name).filter((name) => !from.includes(name));
    const [beforeUs, afterUs] = [draw(ballotUs), 1 + draw(8 * SECOND_US)];
    const times = { atUs: endUs - beforeUs, untilUs: endUs + afterUs };
    return to.length === 0 ? [] : [{ kind: what === 0 ? 'cut' : 'hold', ...times, from, to, bothWays: true }];
  }
  const awhile = { atUs: endUs - SECOND_US, untilUs: endUs + (5 + draw(25)) * SECOND_US };
  // Within each, and from each to the others: nobody can write a cluster on both sides of a link.
  const [first, ...more] = clusters.flatMap((name) => {
    const others = clusters.filter((other) => other !== name);
    return [[name], others].flatMap((to) => (to.length === 0 ? [] : [{ from: [name], to }]));
  });
  const within = { ...first, bothWays: false, ...(more.length === 0 ? {} : { more }) };
  if (what === 2) return [{ kind: 'delay', addUs: [0, (1 + draw(40)) * 100 * MS_US], ...awhile, ...within }];
  if (what === 3) return [{ kind: 'loss', ppm: (2 + draw(4)) * 100_000, ...awhile, ...within }];
  if (what === 4) {
    // Somebody hears nothing of a question, from its beginning to its end.
    const missing = [nodes[draw(nodes.length - 1)].name];
    const times = { atUs: endUs - ballotUs - SECOND_US, untilUs: endUs + 8 * SECOND_US };
    return [{ kind: 'crash', ...times, nodes: missing }];
  }
  const downUs = endUs + draw(3 * SECOND_US);
  const down = { atUs: downUs, untilUs: downUs + 50 * MS_US + draw(4 * SECOND_US), nodes: teller };
  if (what === 5) return [{ kind: 'crash', ...down }];
  if (what === 6) return [{ kind: 'wipe', ...down }];
  const times = { atUs: endUs, untilUs: endUs + 5 * SECOND_US };
  if (what === 7) return [{ kind: 'crash', point: AT_WORK[draw(1)], ...times, nodes: teller }];
  return [{ kind: 'restore', ...down, atUs: endUs - ballotUs, nodes: teller }];
}
