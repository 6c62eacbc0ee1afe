import { MAX_CHANGES } from '../../../core/governance/documents/documents.ts';
import {
  CLUSTER_TRACKS,
  EMERGENCY_TRACK,
  POLICY_TRACK,
  type Track,
} from '../../../core/governance/documents/tracks.ts';
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import { randomStream } from '../base/random-streams.ts';
import { BEHAVIOURS, EXTRA_BEHAVIOURS } from '../../scenario/governance/governance-schema.ts';
import { DEFAULT_FOUNDING_US } from '../../scenario/governance/resolve-governance.ts';
import { decidedUs, FOLLOWING } from '../../scenario/governance/resolve-scope.ts';
import { trackFrom } from '../../../formats/track-fields.ts';
import type {
  ResolvedGovernance,
  ResolvedPeople,
  ResolvedProposal,
} from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedCluster, ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import { drawProposal, speakersOf, trackFor, type Dice, type ProposalContext } from './proposals.ts';
import { COUNTED_US, drawProposalSequences, drawThemes, type Themes } from './proposal-sequences.ts';
import { withSafeguards } from './safeguards.ts';
import { isOfAppointedCouncil } from '../../../core/governance/rules/scopes.ts';

/** The voting rules, operator behaviour and proposals of each cluster, region and council. */
export type GovernanceByScope = Readonly<Record<string, ResolvedGovernance>>;

const ALL_PPM = 1_000_000;
const PERCENT_PPM = 10_000;
const SHORTEST_US = 3 * SECOND_US;
const LONGEST_US = 20 * SECOND_US;
/** Minimum number of consecutive ballots in the fault window. Many bugs depend on an earlier decision. */
const MIN_BALLOTS = 5;
/** Behaviours that change a tally are sampled more often. */
const DRAWN_BEHAVIOURS = [...BEHAVIOURS, 'delegating', 'delegating', 'captured', 'late'] as const;
const MAX_PROPOSALS = 12;
/** Samples proposals of every kind, with ballots that last seconds. Without planned governance, only half of the seeds do. */
export function drawAllGovernance(
  scenario: ResolvedScenario,
  untilUs: number,
): { readonly deciding?: GovernanceByScope } {
  const draw = randomStream(scenario.seed, 'deciding');
  const { clusters, assemblies = [], nodes } = scenario;
  const isPlanned = clusters.some(({ governance }) => governance !== undefined);
  const eligible = clusters.filter(
    ({ operators, governance }) => (isPlanned ? governance : operators) !== undefined,
  );
  if (eligible.length === 0 || (!isPlanned && draw(1) === 0)) return {};
  const deciding: Record<string, ResolvedGovernance> = {};
  const themes = drawThemes(scenario, randomStream(scenario.seed, 'themes'));
  const drawSafeguards = randomStream(scenario.seed, 'safeguards');
  for (const cluster of eligible) {
    const governance = cluster.governance ?? defaultGovernance(cluster, nodes);
    if (governance === null) continue;
    const own = nodes.filter((node) => node.cluster === cluster.name);
    const members = cluster.operators?.count ?? 1;
    const drawn = drawGovernance(
      { scenario, governance, members, own, scope: 'cluster' },
      themes,
      { startUs: governance.fromUs, untilUs },
      draw,
    );
    // Half of the clusters with the three default tracks get the majority rule.
    const isEligible = drawn.hasSafeguards !== true && drawn.tracks.length === CLUSTER_TRACKS.length;
    deciding[cluster.name] = isEligible && drawSafeguards(1) === 0 ? withSafeguards(drawn) : drawn;
  }
  const followedUs = Math.max(0, ...Object.values(deciding).map(decidedUs)) + COUNTED_US;
  for (const assembly of assemblies) {
    const { name, scope, members } = assembly;
    const homes = members.map(({ cluster }) => cluster);
    const own = nodes.filter(({ cluster }) => homes.includes(cluster));
    deciding[name] = drawGovernance(
      { scenario, governance: assembly, members: members.length, own, scope },
      themes,
      { startUs: Math.min(assembly.fromUs, followedUs), untilUs },
      draw,
    );
  }
  const drawMove = randomStream(scenario.seed, 'moves');
  const drawHabit = randomStream(scenario.seed, 'mixedHabits');
  const moving = Object.entries(deciding).map(([name, one]) => [
    name,
    withMixedHabits(withMoves(one, drawMove), drawHabit),
  ]);
  return { deciding: Object.fromEntries(moving) };
}

/** Returns default governance for a cluster without any, or null if the cluster has fewer nodes than operators. */
export function defaultGovernance(
  { name, operators }: ResolvedCluster,
  nodes: readonly ResolvedNode[],
): ResolvedGovernance | null {
  const count = operators?.count ?? 1;
  const validators = nodes
    .filter(
      ({ cluster, joinsUs, isAdmitted }) => cluster === name && joinsUs === undefined && isAdmitted !== false,
    )
    .map((node) => node.name)
    .slice(0, count);
  const rest = {
    fromUs: DEFAULT_FOUNDING_US,
    lookUs: 0,
    replaceUs: 0,
    tiresPpm: 0,
    people: [],
    proposals: [],
  };
  return validators.length < count ? null : { ...rest, tellers: validators, tracks: CLUSTER_TRACKS };
}

function drawGovernance(
  about: Omit<ProposalContext, 'tracks' | 'names' | 'newcomers'>,
  themes: Themes,
  { startUs, untilUs }: { readonly startUs: number; readonly untilUs: number },
  draw: Dice,
): ResolvedGovernance {
  const { members, scope } = about;
  const isFollowing = themes.isUnited && scope === 'cluster';
  const longestUs = isFollowing ? SHORTEST_US : Math.min(LONGEST_US, untilUs / MIN_BALLOTS);
  const ballotUs =
    SHORTEST_US + draw(Math.ceil(Math.max(0, longestUs - SHORTEST_US) / SECOND_US)) * SECOND_US;
  const governance = rescaleProposals(about.governance, startUs, themes.isHastened ? ballotUs : null);
  // A protocol change needs nearly all seats and a long time.
  const isAmending =
    scope.startsWith('council') &&
    (themes.isProtocol || governance.proposals.some(({ changes }) => changes[0].what === 'protocol'));
  // With these short windows, the voting period of a close ballot is likely to be extended.
  const swing = draw(3) === 0 ? { swing: ballotUs / 2, extension: ballotUs } : {};
  const tracks = governance.tracks.map((track) => {
    if (isFollowing) return trackFrom(track, { ballot: ballotUs });
    if (isAmending && track === trackFor(governance.tracks, 'protocol'))
      return trackFrom(track, { ballot: ballotUs, ...(themes.isHastened ? {} : { discussion: SECOND_US }) });
    const isBrief = themes.isEmergency && track.name === EMERGENCY_TRACK;
    const times = {
      ...(track.swingUs > 0 ? swing : {}),
      ...(isBrief ? { lasts: (1 + draw(2)) * ballotUs } : {}),
    };
    const sampled = drawTrack(trackFrom(track, { ballot: ballotUs, ...times }), draw);
    // Every appointed seat votes, and a majority of them is always needed.
    if (isOfAppointedCouncil({ scope }))
      return Object.assign(sampled, { yesPpm: track.yesPpm, probationUs: 0 });
    return governance.hasSafeguards === true ? Object.assign(sampled, { yesPpm: track.yesPpm }) : sampled;
  });
  const admitted = governance.proposals.flatMap(({ changes }) =>
    changes.filter(({ what }) => what === 'admit-operator'),
  );
  // Later proposals may refer only to proposals that are made before the run ends.
  const names: string[] = governance.proposals
    .filter(({ name, atUs }) => name !== FOLLOWING && atUs < about.scenario.durationUs)
    .map(({ name }) => name);
  const stage: ProposalContext = { ...about, governance, tracks, names, newcomers: admitted.length };
  const fromUs = governance.fromUs + SECOND_US;
  const drawn: ResolvedProposal[] = drawProposalSequences(stage, themes, fromUs, draw);
  const count = isFollowing ? draw(2) : Math.max(1, 3 + draw(MAX_PROPOSALS - 3) - drawn.length);
  const lengthMs = Math.max(0, Math.floor((untilUs - fromUs) / MS_US));
  // Sometimes one operator submits many proposals at once, so that some have to wait.
  const crowdMs = draw(lengthMs);
  const isCrowded = draw(3) === 0;
  const times = Array.from({ length: count }, () =>
    isCrowded ? Math.min(lengthMs, crowdMs + draw(2_000)) : draw(lengthMs),
  );
  // Give each proposal its own time, because equal times could be reordered when the scenario is written as YAML.
  for (const [i, ms] of times.sort((left, right) => left - right).entries()) {
    const proposal = drawProposal(stage, fromUs + (ms + i) * MS_US, isCrowded, draw);
    if (proposal === null || (isFollowing && proposal.changes.some(({ what }) => what === 'join'))) continue;
    drawn.push(proposal);
    names.push(proposal.name);
  }
  const whats = new Set(
    [...governance.proposals, ...drawn].flatMap(({ changes }) => changes.map(({ what }) => what)),
  );
  if (whats.has('protocol') && !whats.has('cluster') && !isOfAppointedCouncil({ scope }))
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
    people: [
      ...governance.people,
      ...drawPeople(operators, draw).slice(0, isFollowing ? 0 : isAmending ? 1 : operators),
    ],
    proposals: [...governance.proposals, ...drawn].toSorted((left, right) => left.atUs - right.atUs),
  };
}

/**
 * Moves the start of governance to `startUs`. If `ballotUs` is given, scales the times of the planned proposals to that
 * ballot length so that they fit a short run. Tariff proposals keep their times, because tariffs have fixed dates.
 */
function rescaleProposals(
  governance: ResolvedGovernance,
  startUs: number,
  ballotUs: number | null,
): ResolvedGovernance {
  const { fromUs, tracks, proposals } = governance;
  const plannedUs = Math.max(...tracks.map((track) => track.ballotUs));
  const timeOf = ({ atUs, changes }: ResolvedProposal): number => {
    if (atUs === fromUs) return startUs;
    if (ballotUs === null || changes.some(({ what }) => what === 'tariff')) return atUs;
    return Math.min(atUs, startUs + Math.ceil((((atUs - fromUs) / MS_US) * ballotUs) / plannedUs) * MS_US);
  };
  return {
    ...governance,
    fromUs: startUs,
    proposals: proposals.map((one) => ({ ...one, atUs: timeOf(one) })),
  };
}

/** Replaces each time window and threshold of a track with a probability of one in five. */
function drawTrack(scaled: Track, draw: Dice): Track {
  const rarely = <T>(value: T, usual: T): T => (draw(4) === 0 ? value : usual);
  return {
    ...scaled,
    discussionUs: rarely(draw(5) * SECOND_US, scaled.discussionUs),
    quorumPpm: rarely(draw(100) * PERCENT_PPM, scaled.quorumPpm),
    yesPpm: rarely(draw(70) * PERCENT_PPM, scaled.yesPpm),
    passUnheardPpm: rarely(Math.max(scaled.passPpm, (70 + draw(30)) * PERCENT_PPM), scaled.passUnheardPpm),
    endsEarly: rarely(!scaled.endsEarly, scaled.endsEarly),
    swingUs: rarely(draw(5) * SECOND_US, scaled.swingUs),
    timelockUs: rarely(draw(10) * SECOND_US, scaled.timelockUs),
    lastsUs: rarely((5 + draw(55)) * SECOND_US, scaled.lastsUs),
    probationUs: rarely(draw(30) * SECOND_US, scaled.probationUs),
  };
}

/** In half of the cases, one operator periodically appoints another node as its validator. */
function withMoves(governance: ResolvedGovernance, draw: Dice): ResolvedGovernance {
  const { people, tellers: validators } = governance;
  const number = 1 + draw(validators.length - 1);
  const movesUs = (8 + draw(20)) * SECOND_US;
  if (draw(1) === 0) return governance;
  const honest: ResolvedPeople = { operators: [number], are: 'honest', votesPpm: ALL_PPM };
  const own = people.findLast(({ operators }) => operators.includes(number)) ?? honest;
  const all = own === honest ? [...people, honest] : people;
  return { ...governance, people: all.map((one) => (one === own ? { ...one, movesUs } : one)) };
}

/** Gives each group of operators additional habits, each with a probability of one in four. close-votes.ts adds abstentions. */
function withMixedHabits(governance: ResolvedGovernance, draw: Dice): ResolvedGovernance {
  const people = governance.people.map((one) => {
    const also = EXTRA_BEHAVIOURS.filter(
      (habit) => habit !== 'abstaining' && draw(3) === 0 && habit !== one.are,
    );
    return also.length === 0 ? one : Object.assign({}, one, { also });
  });
  return { ...governance, people };
}

/**
 * Makes a third of the operators dishonest or unreliable. In one case of five, half of the operators delegate instead,
 * which produces delegation chains and cycles.
 */
function drawPeople(operators: number, draw: Dice): ResolvedPeople[] {
  const isDelegated = draw(4) === 0;
  return Array.from({ length: operators }, (_, i) => i + 1).flatMap((number): ResolvedPeople[] => {
    const are = isDelegated ? 'delegating' : DRAWN_BEHAVIOURS[draw(DRAWN_BEHAVIOURS.length - 1)];
    const whom = 1 + draw(operators - 1);
    const votes = draw(4);
    const seconds = draw(20);
    if (draw(isDelegated ? 1 : 2) > 0) return [];
    const other = ['delegating', 'bribed', 'sybils'].includes(are) ? { whom } : {};
    return [
      {
        operators: are === 'colluding' ? [...new Set([whom, number])] : [number],
        are,
        ...other,
        votesPpm: Math.min(ALL_PPM, (are === 'delegating' ? 2 * votes : 4 + 2 * votes) * 10 * PERCENT_PPM),
        ...(are === 'bribed' ? { pays: 1 } : {}),
        ...(are === 'spamming' ? { everyUs: (5 + seconds) * SECOND_US } : {}),
        ...(are === 'delegating' && votes % 2 === 0 ? { everyUs: (3 + (seconds >> 1)) * SECOND_US } : {}),
        ...(seconds > 10 ? { commentsPpm: 50 * PERCENT_PPM } : {}),
      },
    ];
  });
}
