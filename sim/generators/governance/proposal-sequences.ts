import { regionsOf } from '../../../core/governance/rules/scopes.ts';
import { EMERGENCY_TRACK, type Track } from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { DEFAULT_APPEAL } from '../../scenario/governance/resolve-proposals.ts';
import type { ResolvedChange, ResolvedProposal } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { changeOf } from './agendas.ts';
import { CAPABILITY_NAMES, drawChanges, trackFor, type Dice, type ProposalContext } from './proposals.ts';

/**
 * Selects sequences of proposals that independent sampling would almost never produce in time: an emergency measure and
 * its ratification, an election with recalls and re-elections, and a protocol change with its declarations.
 */
export interface Themes {
  /** The scenario's planned proposals move earlier, in proportion to the shorter ballots. */
  readonly isHastened: boolean;
  /** Clusters do little except join their region and council, which can decide only if nearly all clusters join. */
  readonly isUnited: boolean;
  readonly isEmergency: boolean;
  readonly isElection: boolean;
  readonly isProtocol: boolean;
}

/** Selects each sequence in most seeds if the scenario plans it, and in a fifth of the seeds otherwise. */
export function drawThemes({ clusters, assemblies = [] }: ResolvedScenario, draw: Dice): Themes {
  const planned = [...clusters.map(({ governance }) => governance), ...assemblies].flatMap(
    (one) => one?.proposals ?? [],
  );
  const whats = planned.flatMap(({ changes }) => changes.map(({ what }) => what));
  const isHastened = draw(2) === 0;
  const comes = (isPlanned: boolean): boolean => draw(4) < (isPlanned && !isHastened ? 5 : 1);
  return {
    isHastened,
    isUnited: draw(5) > 0 && assemblies.length > 0,
    isEmergency: comes(planned.some(({ track }) => track === EMERGENCY_TRACK)),
    isElection: comes(whats.includes('stand')),
    isProtocol: comes(whats.includes('protocol')) && assemblies.some(({ name }) => name === 'council'),
  };
}

/** The time that validators need to finish a count after the ballot ends. */
export const COUNTED_US = 2 * SECOND_US;

/** A proposal that every operator supports. */
type Step = readonly [atUs: number, by: number, track: Track | undefined, changes: ResolvedChange[]];

/** Returns the proposals of the selected sequences, sorted by time. */
export function drawProposalSequences(
  stage: ProposalContext,
  themes: Themes,
  fromUs: number,
  draw: Dice,
): ResolvedProposal[] {
  const { scope, scenario } = stage;
  const episodes = {
    measure: themes.isEmergency ? drawMeasure(stage, fromUs + draw(8 * SECOND_US), draw) : [],
    seats: themes.isElection && scope.startsWith('region ') ? drawSeats(stage, fromUs, draw) : [],
    protocol: themes.isProtocol ? drawProtocol(stage, fromUs, draw) : [],
  };
  const proposals = Object.entries(episodes).flatMap(([name, steps]) =>
    steps.flatMap(([atUs, by, track, changes], i): ResolvedProposal[] => {
      if (track === undefined || changes.length === 0 || atUs >= scenario.durationUs) return [];
      const opinions = { appeal: DEFAULT_APPEAL, position: [0, 0] as const, wantedBy: [], unwantedBy: [] };
      return [{ atUs, by, name: `storm-${name}-${i + 1}`, track: track.name, changes, ...opinions }];
    }),
  );
  return proposals.sort((left, right) => left.atUs - right.atUs);
}

function lengthOf(track: Track | undefined): number {
  return (track?.discussionUs ?? 0) + (track?.ballotUs ?? 0) + COUNTED_US;
}

/** Samples an emergency measure and its ratification, which may be counted before or after the measure expires. */
function drawMeasure(stage: ProposalContext, atUs: number, draw: Dice): Step[] {
  const { tracks, members } = stage;
  const track = tracks.find(({ name }) => name === EMERGENCY_TRACK);
  const changes =
    track === undefined ? [] : drawChanges(stage, track, ['export', 'peering', 'parameter', 'limit'], draw);
  if (track === undefined || changes.length === 0) return [];
  const confirming = tracks.findLast((one) => trackFor([one], 'confirm') !== undefined);
  const laterUs = atUs + track.ballotUs + draw(Math.min(track.lastsUs, 30 * SECOND_US));
  return [
    [atUs, 1 + draw(members - 1), track, changes],
    [laterUs, 1 + draw(members - 1), confirming, changeOf('confirm', 'storm-measure-1')],
  ];
}

function drawSeats({ tracks, members, scope }: ProposalContext, fromUs: number, draw: Dice): Step[] {
  const electing = trackFor(tracks, 'stand');
  const recalling = trackFor(tracks, 'recall');
  const standing = Array.from({ length: Math.min(members, 8) }, (_, i) => ({
    ...changeOf('stand', '')[0],
    operator: i + 1,
  }));
  const recall = (): ResolvedChange[] => changeOf('recall', `${regionsOf(scope)[0]}.${1 + draw(2)}`);
  let atUs = fromUs + draw(3 * SECOND_US);
  const steps: Step[] = [[atUs, 1 + draw(members - 1), electing, standing]];
  // A recall needs more operators than seats, so that a replacement exists.
  for (let i = members > 3 ? 1 + draw(2) : 0; i > 0; i--) {
    atUs += lengthOf(electing) + draw(5 * SECOND_US);
    const by = 1 + draw(members - 1);
    steps.push(
      steps.length > 1 && draw(1) === 0 ? [atUs, by, electing, standing] : [atUs, by, recalling, recall()],
    );
  }
  return steps;
}

/** Samples a protocol change. One or two operators register implementations, and some object and may withdraw. */
function drawProtocol({ tracks, members, scope }: ProposalContext, fromUs: number, draw: Dice): Step[] {
  const [name] = CAPABILITY_NAMES;
  const anybody = (): number => 1 + draw(members - 1);
  if (scope === 'cluster') {
    const track = trackFor(tracks, 'ready');
    const atUs = fromUs + draw(10 * SECOND_US);
    const again: Step = [
      atUs + lengthOf(track) + draw(20 * SECOND_US),
      anybody(),
      track,
      changeOf('ready', name, 0),
    ];
    return draw(7) === 0
      ? []
      : [[atUs, anybody(), track, changeOf('ready', name, 1)], ...(draw(5) === 0 ? [again] : [])];
  }
  const track = trackFor(tracks, 'protocol');
  if (track === undefined) return [];
  const signedUs = fromUs + lengthOf(track);
  const steps: Step[] = [[fromUs + draw(SECOND_US), anybody(), track, changeOf('protocol', name, 1)]];
  const first = anybody();
  for (const [i, by] of [first, draw(2) === 0 ? first : anybody(), anybody()].slice(0, 2 + draw(1)).entries())
    steps.push([
      signedUs + draw(5 * SECOND_US),
      by,
      track,
      changeOf('implementation', `${name} program-${i + 1}`, 1),
    ]);
  for (let i = [0, 1, 2, 2][draw(3)]; i > 0; i--) {
    const by = anybody();
    // Sometimes the objection is too late, or is raised again after its withdrawal.
    let atUs = signedUs + draw(draw(3) === 0 ? 2 * track.timelockUs : SECOND_US);
    for (const value of [1, 0, 1].slice(0, [1, 2, 2, 2, 2, 3][draw(5)])) {
      steps.push([atUs, by, track, changeOf('objection', name, value)]);
      atUs += 2 * COUNTED_US + draw(4 * SECOND_US);
    }
  }
  return steps;
}
