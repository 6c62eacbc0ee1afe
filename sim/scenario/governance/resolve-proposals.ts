import { readParameters } from '../base/parameters-schema.ts';
import { checkTimers } from '../base/timer-limits.ts';
import { numberOfChange } from '../../../core/governance/documents/changes.ts';
import { MAX_CHANGES } from '../../../core/governance/documents/documents.ts';
import {
  mayDecide,
  MEMBERSHIP_TRACK,
  SEATS_TRACK,
  type Track,
} from '../../../core/governance/documents/tracks.ts';
import { readTrigger } from '../aggregate/aggregate-schema.ts';
import type { WrittenProposal } from './governance-schema.ts';
import { changesOf } from './resolve-changes.ts';
import type { ResolvedChange, ResolvedProposal } from './resolved-governance.ts';
import { resolveOperators, type VotingBody } from './resolve-operators.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';

/** The default appeal, which is high enough for every operator to support the proposal. */
export const DEFAULT_APPEAL = 10;

interface ProposalScope extends VotingBody {
  readonly fromUs: number;
  readonly tracks: readonly Track[];
  /** Number of operators, including those that proposals will admit. */
  readonly operators: number;
}

interface Item {
  readonly proposal: WrittenProposal;
  readonly place: SourcePath;
}

/** Returns the proposals of a cluster, region or council, sorted by time. */
export function resolveProposals(items: readonly Item[], stage: ProposalScope): ResolvedProposal[] {
  const names = items.map(({ proposal }, i) => proposal.name ?? `proposal-${i + 1}`);
  let newcomers = 0;
  return items
    .map(({ proposal, place }, i) => {
      if (proposal.admit !== undefined) newcomers++;
      const { problems } = stage;
      if (names.indexOf(names[i]) < i)
        problems.add(place, `the proposal name ${names[i]} is used twice`, 'each name once');
      if (proposal.confirm !== undefined && !names.includes(proposal.confirm))
        problems.addUnknown(place.at('confirm'), 'proposal', proposal.confirm, names);
      checkWhen(proposal, place, stage);
      const { elect, for: wantedBy = [], against = [] } = proposal;
      const whoOf = (words: typeof wantedBy, field: string): number[] =>
        resolveOperators(words, place.at(field), stage.operators, stage);
      const candidates = elect === undefined ? [] : whoOf(elect, 'elect');
      const newcomer = stage.homes.length + newcomers;
      const changes = changesOf(proposal, { ...stage, newcomer, candidates });
      checkChanges(proposal, changes, place, stage);
      checkTimers(readParameters(proposal.parameters ?? {}), place.at('parameters'), stage);
      return {
        atUs: proposal.at,
        by: proposal.by ?? 1,
        name: names[i],
        changes,
        track: findTrack(proposal, changes, place, stage),
        appeal: proposal.appeal ?? DEFAULT_APPEAL,
        position: proposal.position ?? ([0, 0] as const),
        wantedBy: whoOf(wantedBy, 'for'),
        unwantedBy: whoOf(against, 'against'),
        ...(proposal.majoritySigns === true ? { majoritySigns: true as const } : {}),
        ...(proposal.permanent === true ? { isPermanent: true as const } : {}),
        ...(proposal.every === undefined ? {} : { everyUs: proposal.every }),
        ...(proposal.when === undefined ? {} : { when: readTrigger(proposal.when) }),
      };
    })
    .sort((left, right) => left.atUs - right.atUs);
}

function checkWhen(
  { at }: WrittenProposal,
  place: SourcePath,
  { problems, durationUs, fromUs }: ProposalScope,
): void {
  if (at >= durationUs)
    problems.add(
      place.at('at'),
      'this time is not before the end of the run',
      `a time before ${formatDuration(durationUs)}`,
    );
  if (at < fromUs)
    problems.add(
      place.at('at'),
      'this is before the decision log is founded',
      `${formatDuration(fromUs)} or later`,
    );
}

function checkChanges(
  {
    by = 1,
    elect,
    remove,
    seat,
    admit,
    follow = {},
    models = {},
    release = {},
    nodes = {},
    attestors = {},
    publishers = {},
    auditors = {},
    clusters = {},
    tariff,
    prices,
  }: WrittenProposal,
  changes: readonly ResolvedChange[],
  place: SourcePath,
  stage: ProposalScope,
): void {
  const { problems, operators, validators, own, scopes, tariffs, countVersions } = stage;
  if (seat !== undefined && !stage.hasAppointedSeats)
    problems.addOfKey(place.at('seat'), 'there is no appointed council', '"seats" in governance.council');
  const unknown = [by, remove ?? 1, seat ?? 1].find((number) => number > operators);
  if (unknown !== undefined)
    problems.add(place, `there is no operator ${unknown}`, `a number from 1 to ${operators}`);
  const candidates = changes.filter(({ what }) => what === 'stand').length;
  if (candidates > MAX_CHANGES)
    problems.add(
      place.at('elect'),
      `an election with ${candidates} candidates`,
      `at most ${MAX_CHANGES} candidates; a cluster's or region's name stands for all its operators, so list the candidates by number`,
    );
  else if (elect !== undefined && changes.length === 0)
    problems.add(place.at('elect'), 'an election without candidates', `1 to ${MAX_CHANGES} candidates`);
  else if (changes.length === 0 || changes.length > MAX_CHANGES)
    problems.add(place, `a proposal of ${changes.length} changes`, `1 to ${MAX_CHANGES}`);
  for (const name of Object.keys(follow))
    if (!scopes.has(name))
      problems.addUnknown(
        place.at('follow', name),
        'region or council with governance',
        name,
        scopes.keys(),
        true,
      );
  for (const name of Object.keys(clusters))
    if (!stage.speakers.has(name))
      problems.addUnknown(
        place.at('clusters', name),
        'cluster with governance',
        name,
        stage.speakers.keys(),
        true,
      );
  for (const [field, named] of Object.entries({ models, release }))
    for (const version of Object.keys(named)) {
      const [model, number] = version.split('@');
      const count = countVersions(model);
      if (Number(number) > count)
        problems.addOfKey(
          place.at(field, version),
          `there is no ${version}`,
          `a version of a model with a size`,
        );
    }
  if (tariff !== undefined && !tariffs.some(({ name }) => name === tariff))
    problems.addUnknown(
      place.at('tariff'),
      'later tariff',
      tariff,
      tariffs.map(({ name }) => name),
    );
  if (tariff !== undefined && prices !== undefined)
    problems.addOfKey(place.at('prices'), 'this proposal has both "tariff" and "prices"', 'only one of them');
  const names = own.map(({ name }) => name);
  for (const [field, named] of Object.entries({ nodes, attestors, publishers, auditors }))
    for (const name of Object.keys(named))
      if (!names.includes(name))
        problems.addUnknown(place.at(field, name), 'cluster node', name, names, true);
  if (admit !== undefined && !names.includes(admit))
    problems.addUnknown(place.at('admit'), 'cluster node', admit, names, false);
  if (admit !== undefined && validators.includes(admit) && !problems.isAggregate)
    problems.add(
      place.at('admit'),
      `${admit} is already another operator's validator`,
      'a node that is not a validator',
    );
}

/** Returns the named track, or else the first track that can decide all the changes. */
function findTrack(
  { track: named }: WrittenProposal,
  changes: readonly ResolvedChange[],
  place: SourcePath,
  { tracks, problems, isCouncil }: ProposalScope,
): string {
  // A track's rules can be changed only on that track or on the membership track.
  const mayChange = ({ name }: Track, changed: string): boolean =>
    name === MEMBERSHIP_TRACK || changed.startsWith(`${name}.`);
  const decides = (track: Track): boolean =>
    changes.every(
      ({ what, name }) =>
        mayDecide(track, numberOfChange(what)) && (what !== 'track' || mayChange(track, name)),
    );
  // The council does not vote on its seats track, which only records the results of regional elections.
  const able = tracks
    .filter((track) => decides(track) && !(isCouncil && track.name === SEATS_TRACK))
    .map(({ name }) => name);
  if (named !== undefined && !tracks.some(({ name }) => name === named))
    problems.addUnknown(
      place.at('track'),
      'track',
      named,
      tracks.map(({ name }) => name),
    );
  else if (named !== undefined && !able.includes(named))
    problems.add(
      place.at('track'),
      `track ${named} cannot decide all of these changes`,
      able.join(', ') || 'separate proposals',
    );
  else if (able.length === 0)
    problems.add(place, 'no single track can decide all of these changes', 'separate proposals');
  return named ?? able[0] ?? '';
}
