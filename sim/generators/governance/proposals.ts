import { numberOfChange, type ChangeName } from '../../../core/governance/documents/changes.ts';
import { MAX_CHANGES } from '../../../core/governance/documents/documents.ts';
import { regionsOf, SEATS_OF_REGION, isOfAppointedCouncil } from '../../../core/governance/rules/scopes.ts';
import {
  mayDecide,
  MEMBERSHIP_TRACK,
  SEATS_TRACK,
  type Track,
} from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { CAPABILITIES } from '../../../core/schema/capabilities.ts';
import { PARAMETERS, type ParameterName } from '../../../core/schema/parameters.ts';
import { METHODS } from '../../scenario/governance/resolve-changes.ts';
import type {
  ResolvedChange,
  ResolvedGovernance,
  ResolvedProposal,
} from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import { drawSettings } from '../base/parameters.ts';

export type Dice = (most: number) => number;

const PERCENT_PPM = 10_000;
/** Values of `appeal`, the gain that every operator sees in a proposal. Most are positive. */
const APPEALS = [10, 10, 2, 0.5, 0, -1];

/** The members of one decision log, and the subjects that they can decide on. */
export interface ProposalContext {
  readonly scenario: ResolvedScenario;
  readonly governance: ResolvedGovernance;
  /** The initial number of operators. Operators admitted later get the next numbers. */
  readonly members: number;
  readonly tracks: readonly Track[];
  /** The nodes of the member clusters. */
  readonly own: readonly ResolvedNode[];
  /** For example `cluster`, `region eu` or `council eu americas asia`. */
  readonly scope: string;
  readonly names: readonly string[];
  newcomers: number;
}

/** Samples a proposal with one or two kinds of change, on a random track. */
export function drawProposal(
  stage: ProposalContext,
  atUs: number,
  isOfOne: boolean,
  draw: Dice,
): ResolvedProposal | null {
  const { tracks, members, scope, names } = stage;
  // A council does not vote on its seats, because the regions elect them.
  const open = tracks.filter(({ name }) => !(scope.startsWith('council') && name === SEATS_TRACK));
  const track = open[draw(open.length - 1)];
  const eligible = ORDER.filter((what) => mayDecide(track, numberOfChange(what)));
  if (eligible.length === 0) return null;
  const first = eligible[draw(eligible.length - 1)];
  const second = draw(3) === 0 ? eligible[draw(eligible.length - 1)] : first;
  const changes = ORDER.filter((what) => what === first || what === second)
    .flatMap((what) => CHANGES_DRAWN[what]!(stage, draw, track))
    .slice(0, MAX_CHANGES);
  if (changes.length === 0) return null;
  const operators = members + stage.newcomers;
  const by = 1 + draw(operators - 1);
  const word = draw(APPEALS.length - 1);
  return {
    atUs,
    by: isOfOne ? 1 : by,
    name: `storm-${names.length + 1}`,
    track: track.name,
    changes,
    appeal: APPEALS[word],
    position: [0, 0],
    wantedBy: [],
    unwantedBy: drawOpposition(scope, changes, draw),
  };
}

/** Samples a change of one of the given kinds that the track may decide. */
export function drawChanges(
  stage: ProposalContext,
  track: Track,
  whats: readonly ChangeName[],
  draw: Dice,
): ResolvedChange[] {
  const eligible = whats.filter((what) => mayDecide(track, numberOfChange(what)));
  return oneOf(eligible, draw).flatMap((what) => CHANGES_DRAWN[what]!(stage, draw, track));
}

export function trackFor(tracks: readonly Track[], what: ChangeName): Track | undefined {
  return tracks.find((track) => mayDecide(track, numberOfChange(what)));
}

/** A regional majority can veto a council decision on exports or peerings. In half of the cases, one region opposes. */
function drawOpposition(scope: string, changes: readonly ResolvedChange[], draw: Dice): number[] {
  const isTouched = changes.some(({ what }) => what === 'export' || what === 'peering');
  if (!scope.startsWith('council ') || isOfAppointedCouncil({ scope }) || !isTouched || draw(1) === 0)
    return [];
  const first = SEATS_OF_REGION * draw(regionsOf(scope).length - 1);
  return Array.from({ length: SEATS_OF_REGION }, (_, i) => first + i + 1);
}

type DrawChange = (stage: ProposalContext, draw: Dice, track: Track) => ResolvedChange[];

function oneOf<T>(items: readonly T[], draw: Dice): T[] {
  return items.length === 0 ? [] : [items[draw(items.length - 1)]];
}

const onOff =
  (what: ChangeName, namesOf: (stage: ProposalContext) => readonly string[]): DrawChange =>
  (stage, draw) =>
    oneOf(namesOf(stage), draw).map((name) => ({ what, name, value: draw(2) === 0 ? 1 : 0 }));

const ofScope = (what: ChangeName, more: Partial<ResolvedChange>): ResolvedChange => ({
  what,
  name: '',
  value: null,
  ...more,
});

export function trialRegionsOf({ clusters }: ResolvedScenario, scope: string): string[] {
  return isOfAppointedCouncil({ scope })
    ? clusters.map(({ region }) => region.split('/')[0])
    : regionsOf(scope);
}

function versionsOf({ scenario }: ProposalContext): string[] {
  return scenario.models.flatMap(({ name, moves }) =>
    (moves?.versions ?? []).map((_, i) => `${name}@${i + 1}`),
  );
}

/** Samples settings, in the order in which a scenario file lists them. */
function settingsOf(draw: Dice): [ParameterName, number][] {
  const drawn = drawSettings(draw(1_000_000));
  return (Object.keys(PARAMETERS) as ParameterName[]).flatMap((name) =>
    drawn[name] === undefined ? [] : [[name, drawn[name]]],
  );
}

export const CAPABILITY_NAMES = Object.keys(CAPABILITIES);
const PROGRAMS = 4;

/** Returns changes that register every cluster with the council, so that protocol upgrades wait until all are ready. */
export function speakersOf({ clusters }: ResolvedScenario): ResolvedChange[] {
  return clusters.flatMap(({ name, governance }) =>
    governance === undefined ? [] : [{ what: 'cluster', name, value: 1, teller: governance.tellers[0] }],
  );
}

const CHANGES_DRAWN: { readonly [K in ChangeName]?: DrawChange } = {
  'admit-operator'(stage, draw) {
    const free = stage.own.filter(
      ({ name, joinsUs }) => joinsUs === undefined && !stage.governance.tellers.includes(name),
    );
    return oneOf(free, draw).map(({ name }) =>
      ofScope('admit-operator', { operator: stage.members + ++stage.newcomers, teller: name }),
    );
  },
  'remove-operator': ({ members, newcomers }, draw) => [
    ofScope('remove-operator', { operator: 1 + draw(members + newcomers - 1) }),
  ],
  threshold: ({ members }, draw) => [ofScope('threshold', { value: 1 + draw(members - 1) })],
  parameter: (_, draw) =>
    settingsOf(draw)
      .slice(0, 3)
      .map(([name, value]) => ({ what: 'parameter', name, value })),
  track({ tracks }, draw, track) {
    const [of] = track.name === MEMBERSHIP_TRACK ? oneOf(tracks, draw) : [track];
    const fields: readonly (readonly [string, number])[] = [
      ['ballotUs', (5 + draw(10)) * SECOND_US],
      ['quorumPpm', draw(7) * 10 * PERCENT_PPM],
      ['timelockUs', draw(5) * SECOND_US],
      ['endsEarly', draw(1)],
      ['lastsUs', (5 + draw(40)) * SECOND_US],
    ];
    return oneOf(fields, draw).map(([field, value]) => ({
      what: 'track',
      name: `${of.name}.${field}`,
      value,
    }));
  },
  export: onOff('export', ({ scenario }) => scenario.models.map(({ name }) => name)),
  peering: onOff('peering', ({ scenario, own, scope }) =>
    scenario.clusters
      .map(({ name }) => name)
      .filter((name) => scope !== 'cluster' || name !== own[0].cluster),
  ),
  model: onOff('model', versionsOf),
  node: ({ own }, draw) =>
    oneOf(own, draw).map(({ name }) => ofScope('node', { node: name, value: draw(2) === 0 ? 1 : 0 })),
  join: onOff('join', ({ scenario }) => (scenario.assemblies ?? []).map(({ scope }) => scope)),
  limit: (_, draw) =>
    settingsOf(draw)
      .slice(0, 1)
      .map(([name, value]) => ({
        what: 'limit',
        name: `${name}.${draw(1) === 0 ? 'least' : 'most'}`,
        value,
      })),
  release: (stage, draw) =>
    oneOf(versionsOf(stage), draw).flatMap((version) =>
      oneOf(trialRegionsOf(stage.scenario, stage.scope), draw).map((region) => ({
        what: 'release',
        name: `${region} ${version}`,
        value: 1,
      })),
    ),
  protocol: onOff('protocol', () => CAPABILITY_NAMES),
  cluster: ({ scenario }, draw) =>
    oneOf(speakersOf(scenario), draw).map((one) => ({ ...one, value: draw(3) === 0 ? 0 : 1 })),
  // In a council, readiness is reported by the clusters' nodes and is not proposed.
  ready: onOff('ready', ({ scope }) => (scope === 'cluster' ? CAPABILITY_NAMES : [])),
  implementation: (_, draw) =>
    oneOf(CAPABILITY_NAMES, draw).map((name) => ({
      what: 'implementation',
      name: `${name} program-${1 + draw(PROGRAMS - 1)}`,
      value: 1,
    })),
  objection: onOff('objection', () => CAPABILITY_NAMES),
  stand: ({ members }, draw) =>
    Array.from({ length: members }, (_, i) => i + 1)
      .filter(() => draw(1) === 0)
      .slice(0, MAX_CHANGES)
      .map((operator) => ofScope('stand', { operator })),
  recall: ({ scope }, draw) => [
    ofScope('recall', { name: `${regionsOf(scope)[0]}.${1 + draw(SEATS_OF_REGION - 1)}` }),
  ],
  election: (_, draw) => [ofScope('election', { name: 'method', value: draw(METHODS.length - 1) })],
  confirm: ({ names }, draw) => oneOf(names, draw).map((name) => ofScope('confirm', { name })),
};

/** The order of the changes within a proposal, which matches the order in a scenario file. */
const ORDER = Object.keys(CHANGES_DRAWN) as ChangeName[];
