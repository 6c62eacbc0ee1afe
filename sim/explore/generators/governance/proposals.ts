import { numberOfChange, type ChangeName } from '../../../../core/governance/rules/changes.ts';
import { MAX_CHANGES } from '../../../../core/governance/documents/documents.ts';
import { regionsOf, SEATS_OF_REGION } from '../../../../core/governance/rules/scopes.ts';
import {
  doesDecide,
  MEMBERSHIP_TRACK,
  SEATS_TRACK,
  type Track,
} from '../../../../core/governance/rules/tracks.ts';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { CAPABILITIES } from '../../../../core/schema/capabilities.ts';
import { PARAMETERS, type ParameterName } from '../../../../core/schema/parameters.ts';
import { METHODS } from '../../../scenario/resolve-changes.ts';
import type {
  ResolvedChange,
  ResolvedGovernance,
  ResolvedProposal,
} from '../../../scenario/resolved-governance.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../scenario/resolved.ts';
import { drawSettings } from '../parameters.ts';

export type Dice = (most: number) => number;

const PERCENT_PPM = 10_000;
/** How much better than what there is proposals seem to everybody: most are wanted. */
const APPEALS = [10, 10, 2, 0.5, 0, -1];

/** Whoever decides on one chain, and what there is for them to decide on. */
export interface Stage {
  readonly scenario: ResolvedScenario;
  readonly governance: ResolvedGovernance;
  /** How many operators there are at first; those who are admitted have the next numbers. */
  readonly members: number;
  readonly tracks: readonly Track[];
  /** Nodes of theirs. */
  readonly own: readonly ResolvedNode[];
  /** `cluster`, `region eu`, or `council eu americas asia`. */
  readonly scope: string;
  /** Names of earlier proposals. */
  readonly names: readonly string[];
  newcomers: number;
}

/** Something that a track decides: one change, or two kinds of them. */
export function drawProposal(
  stage: Stage,
  atUs: number,
  isOfOne: boolean,
  draw: Dice,
): ResolvedProposal | null {
  const { tracks, members, scope, names } = stage;
  // Nobody votes on who has been elected.
  const open = tracks.filter(({ name }) => !(scope.startsWith('council') && name === SEATS_TRACK));
  const track = open[draw(open.length - 1)];
  const able = ORDER.filter((what) => doesDecide(track, numberOfChange(what)));
  if (able.length === 0) return null;
  const first = able[draw(able.length - 1)];
  const second = draw(3) === 0 ? able[draw(able.length - 1)] : first;
  const changes = ORDER.filter((what) => what === first || what === second)
    .flatMap((what) => CHANGES_DRAWN[what]!(stage, draw, track))
    .slice(0, MAX_CHANGES);
  if (changes.length === 0) return null;
  const operators = members + stage.newcomers;
  const [by, word] = [1 + draw(operators - 1), draw(APPEALS.length - 1)];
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

/** One of these that a track decides. */
export function drawChanges(
  stage: Stage,
  track: Track,
  whats: readonly ChangeName[],
  draw: Dice,
): ResolvedChange[] {
  const able = whats.filter((what) => doesDecide(track, numberOfChange(what)));
  return oneOf(able, draw).flatMap((what) => CHANGES_DRAWN[what]!(stage, draw, track));
}

export function trackFor(tracks: readonly Track[], what: ChangeName): Track | undefined {
  return tracks.find((track) => doesDecide(track, numberOfChange(what)));
}

/** Most of a region can stop a council that decides with whom clusters deal: in half of the cases one does not want it. */
function drawOpposition(scope: string, changes: readonly ResolvedChange[], draw: Dice): number[] {
  const isTouched = changes.some(({ what }) => what === 'export' || what === 'peering');
  if (!scope.startsWith('council ') || !isTouched || draw(1) === 0) return [];
  const first = SEATS_OF_REGION * draw(regionsOf(scope).length - 1);
  return Array.from({ length: SEATS_OF_REGION }, (_, i) => first + i + 1);
}

type DrawChange = (stage: Stage, draw: Dice, track: Track) => ResolvedChange[];

function oneOf<T>(items: readonly T[], draw: Dice): T[] {
  return items.length === 0 ? [] : [items[draw(items.length - 1)]];
}

const onOff =
  (what: ChangeName, namesOf: (stage: Stage) => readonly string[]): DrawChange =>
  (stage, draw) =>
    oneOf(namesOf(stage), draw).map((name) => ({ what, name, value: draw(2) === 0 ? 1 : 0 }));

const ofScope = (what: ChangeName, more: Partial<ResolvedChange>): ResolvedChange => ({
  what,
  name: '',
  value: null,
  ...more,
});

function versionsOf({ scenario }: Stage): string[] {
  return scenario.models.flatMap(({ name, moves }) =>
    (moves?.versions ?? []).map((_, i) => `${name}@${i + 1}`),
  );
}

/** In the order in which they are written. */
function settingsOf(draw: Dice): [ParameterName, number][] {
  const drawn = drawSettings(draw(1_000_000));
  return (Object.keys(PARAMETERS) as ParameterName[]).flatMap((name) =>
    drawn[name] === undefined ? [] : [[name, drawn[name]]],
  );
}

/** What the protocol may do some day. */
export const CAPABLE = Object.keys(CAPABILITIES);
const PROGRAMS = 4;

/** That each cluster is asked whether it is ready. */
export function speakersOf({ clusters }: ResolvedScenario): ResolvedChange[] {
  return clusters.flatMap(({ name, governance }) =>
    governance === undefined ? [] : [{ what: 'cluster', name, value: 1, teller: governance.tellers[0] }],
  );
}

/** What can be proposed. */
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
      oneOf(regionsOf(stage.scope), draw).map((region) => ({
        what: 'release',
        name: `${region} ${version}`,
        value: 1,
      })),
    ),
  protocol: onOff('protocol', () => CAPABLE),
  cluster: ({ scenario }, draw) =>
    oneOf(speakersOf(scenario), draw).map((one) => ({ ...one, value: draw(3) === 0 ? 0 : 1 })),
  // In a council the nodes of clusters say so.
  ready: onOff('ready', ({ scope }) => (scope === 'cluster' ? CAPABLE : [])),
  implementation: (_, draw) =>
    oneOf(CAPABLE, draw).map((name) => ({
      what: 'implementation',
      name: `${name} program-${1 + draw(PROGRAMS - 1)}`,
      value: 1,
    })),
  objection: onOff('objection', () => CAPABLE),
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

/** That in which a proposal is written. */
const ORDER = Object.keys(CHANGES_DRAWN) as ChangeName[];
