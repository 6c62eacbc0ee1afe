import { MAX_CHANGES } from '../../../core/governance/documents.ts';
import { CLUSTER_TRACKS, POLICY_TRACK, type Track } from '../../../core/governance/tracks.ts';
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { diceFor } from './dice.ts';
import { BEHAVIOURS } from '../governance-schema.ts';
import { FROM_US } from '../resolve-governance.ts';
import { FOLLOWING } from '../resolve-scope.ts';
import { trackFrom } from '../track-fields.ts';
import type { ResolvedGovernance, ResolvedPeople, ResolvedProposal } from '../resolved-governance.ts';
import type { ResolvedCluster, ResolvedNode, ResolvedScenario } from '../resolved.ts';
import { drawProposal, speakersOf, type Dice, type Stage } from './drawn-proposals.ts';

/** By cluster, region or council: how its operators decide, and on what. */
export type Deciding = Readonly<Record<string, ResolvedGovernance>>;

const ALL_PPM = 1_000_000;
const PERCENT_PPM = 10_000;
const [SHORTEST_US, LONGEST_US] = [5 * SECOND_US, 20 * SECOND_US];
const MOST_PROPOSALS = 12;
/**
 * Operators decide on everything that they can, in ballots of seconds. Where the scenario has them decide they do so under every seed, and
 * elsewhere under half of the seeds.
 */
export function drawDeciding(scenario: ResolvedScenario, untilUs: number): { readonly deciding?: Deciding } {
  const draw = diceFor(scenario.seed, 'deciding');
  const { clusters, assemblies = [], nodes } = scenario;
  const isPlanned = clusters.some(({ governance }) => governance !== undefined);
  const able = clusters.filter(
    ({ operators, governance }) => (isPlanned ? governance : operators) !== undefined,
  );
  if (able.length === 0 || (!isPlanned && draw(1) === 0)) return {};
  const deciding: Record<string, ResolvedGovernance> = {};
  for (const cluster of able) {
    const governance = cluster.governance ?? usualGovernance(cluster, nodes);
    if (governance === null) continue;
    const own = nodes.filter((node) => node.cluster === cluster.name);
    const members = cluster.operators?.count ?? 1;
    deciding[cluster.name] = drawGovernance(
      { scenario, governance, members, own, scope: 'cluster' },
      untilUs,
      draw,
    );
  }
  for (const assembly of assemblies) {
    const { name, scope, members } = assembly;
    const homes = members.map(({ cluster }) => cluster);
    const own = nodes.filter(({ cluster }) => homes.includes(cluster));
    deciding[name] = drawGovernance(
      { scenario, governance: assembly, members: members.length, own, scope },
      untilUs,
      draw,
    );
  }
  const drawMove = diceFor(scenario.seed, 'moves');
  const moving = Object.entries(deciding).map(([name, one]) => [name, withMoves(one, drawMove)]);
  return { deciding: Object.fromEntries(moving) };
}

/** That of a cluster of which the scenario says nothing; null: it has not a node for each operator. */
function usualGovernance(
  { name, operators }: ResolvedCluster,
  nodes: readonly ResolvedNode[],
): ResolvedGovernance | null {
  const tellers = nodes
    .filter(
      ({ cluster, joinsUs, isAdmitted }) => cluster === name && joinsUs === undefined && isAdmitted !== false,
    )
    .map((node) => node.name)
    .slice(0, operators!.count);
  const rest = { fromUs: FROM_US, lookUs: 0, replaceUs: 0, tiresPpm: 0, people: [], proposals: [] };
  return tellers.length < operators!.count ? null : { ...rest, tellers, tracks: CLUSTER_TRACKS };
}

function drawGovernance(
  about: Omit<Stage, 'tracks' | 'names' | 'newcomers'>,
  untilUs: number,
  draw: Dice,
): ResolvedGovernance {
  const { governance, members } = about;
  const ballotUs = SHORTEST_US + draw((LONGEST_US - SHORTEST_US) / SECOND_US) * SECOND_US;
  const tracks = governance.tracks.map((track) => drawTrack(track, ballotUs, draw));
  const admitted = governance.proposals.flatMap(({ changes }) =>
    changes.filter(({ what }) => what === 'admit-operator'),
  );
  // Nobody refers to what would come after the end.
  const names: string[] = governance.proposals
    .filter(({ name, atUs }) => name !== FOLLOWING && atUs < about.scenario.durationUs)
    .map(({ name }) => name);
  const stage: Stage = { ...about, tracks, names, newcomers: admitted.length };
  const drawn: ResolvedProposal[] = [];
  const count = 3 + draw(MOST_PROPOSALS - 3);
  const fromUs = governance.fromUs + SECOND_US;
  const lengthMs = Math.max(0, Math.floor((untilUs - fromUs) / MS_US));
  // Now and then many at once, of one: others have to wait.
  const [crowdMs, isCrowded] = [draw(lengthMs), draw(3) === 0];
  const times = Array.from({ length: count }, () =>
    isCrowded ? Math.min(lengthMs, crowdMs + draw(2_000)) : draw(lengthMs),
  );
  // No two at once: a story that is written down could have them in another order.
  for (const [i, ms] of times.sort((left, right) => left - right).entries()) {
    const proposal = drawProposal(stage, fromUs + (ms + i) * MS_US, isCrowded, draw);
    if (proposal === null) continue;
    drawn.push(proposal);
    names.push(proposal.name);
  }
  const whats = new Set(
    [...governance.proposals, ...drawn].flatMap(({ changes }) => changes.map(({ what }) => what)),
  );
  if (whats.has('protocol') && !whats.has('cluster'))
    drawn.push({
      atUs: fromUs,
      by: 1,
      name: 'storm-clusters',
      track: POLICY_TRACK,
      appeal: 10,
      position: [0, 0],
      changes: speakersOf(about.scenario).slice(0, MAX_CHANGES),
      wantedBy: [],
      unwantedBy: [],
    });
  const operators = members + stage.newcomers;
  return {
    ...governance,
    lookUs: Math.max(SECOND_US, Math.floor(ballotUs / 4)),
    replaceUs: Math.floor(ballotUs / 2),
    tiresPpm: draw(3) === 0 ? draw(20) * PERCENT_PPM : 0,
    tracks,
    people: [...governance.people, ...drawPeople(operators, draw)],
    proposals: [...governance.proposals, ...drawn].toSorted((left, right) => left.atUs - right.atUs),
  };
}

/** Short windows, and now and then other shares. */
function drawTrack(track: Track, ballotUs: number, draw: Dice): Track {
  const scaled = trackFrom(track, { ballot: ballotUs });
  const rarely = <T>(value: T, usual: T): T => (draw(4) === 0 ? value : usual);
  return {
    ...scaled,
    discussionUs: rarely(draw(5) * SECOND_US, scaled.discussionUs),
    quorumPpm: rarely(draw(100) * PERCENT_PPM, scaled.quorumPpm),
    endsEarly: rarely(!scaled.endsEarly, scaled.endsEarly),
    swingUs: rarely(draw(5) * SECOND_US, scaled.swingUs),
    timelockUs: rarely(draw(10) * SECOND_US, scaled.timelockUs),
    lastsUs: rarely((5 + draw(55)) * SECOND_US, scaled.lastsUs),
    probationUs: rarely(draw(30) * SECOND_US, scaled.probationUs),
  };
}

/** In half of the cases one of them has another node count for it now and then, also when there is nothing else to decide. */
function withMoves(governance: ResolvedGovernance, draw: Dice): ResolvedGovernance {
  const { people, tellers } = governance;
  const [number, movesUs] = [1 + draw(tellers.length - 1), (10 + draw(30)) * SECOND_US];
  if (draw(1) === 0) return governance;
  const honest: ResolvedPeople = { operators: [number], are: 'honest', votesPpm: ALL_PPM };
  const own = people.findLast(({ operators }) => operators.includes(number)) ?? honest;
  const all = own === honest ? [...people, honest] : people;
  return { ...governance, people: all.map((one) => (one === own ? { ...one, movesUs } : one)) };
}

/** A third of them are not honest, or not always there. */
function drawPeople(operators: number, draw: Dice): ResolvedPeople[] {
  return Array.from({ length: operators }, (_, i) => i + 1).flatMap((number): ResolvedPeople[] => {
    const [are, whom, votes, seconds] = [
      BEHAVIOURS[draw(BEHAVIOURS.length - 1)],
      1 + draw(operators - 1),
      draw(4),
      draw(20),
    ];
    if (draw(2) > 0) return [];
    const other = ['delegating', 'bribed', 'sybils'].includes(are) ? { whom } : {};
    return [
      {
        operators: are === 'colluding' ? [...new Set([whom, number])] : [number],
        are,
        ...other,
        votesPpm: Math.min(ALL_PPM, (4 + 2 * votes) * 10 * PERCENT_PPM),
        ...(are === 'bribed' ? { pays: 1 } : {}),
        ...(are === 'spamming' || (are === 'delegating' && votes % 2 === 0)
          ? { everyUs: (5 + seconds) * SECOND_US }
          : {}),
        ...(seconds > 10 ? { commentsPpm: 50 * PERCENT_PPM } : {}),
      },
    ];
  });
}
