import { MAX_CHANGES, MAX_TRACKS } from '../../../core/governance/documents/documents.ts';
import {
  CLUSTER_TRACKS,
  findTrackError,
  MEMBERSHIP_TRACK,
  POLICY_TRACK,
  type Track,
} from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { resolveExtensionUse } from '../base/extension-use.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { FederationGovernance, WrittenProposal } from './governance-schema.ts';
import type { VotingBody } from './resolve-operators.ts';
import { resolvePeople } from './resolve-people.ts';
import { resolveProposals } from './resolve-proposals.ts';
import type { ResolvedGovernance, ResolvedProposal } from './resolved-governance.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { trackFrom, type WrittenTrack } from '../../../formats/track-fields.ts';
import { explain } from '../../../core/wording/reason.ts';

const LOOKS_A_BALLOT = 12;
const PLAIN = CLUSTER_TRACKS[1];
/** The name of the automatic proposal by which a cluster follows its region and the council. */
export const FOLLOWING = 'decide-together';
/** The name prefix of the automatic proposals that list the clusters that must be ready for protocol changes. */
const ASKING = 'ask-clusters';

/** Whether this is one of the proposals that are added automatically to set up regions and councils. */
export function isSetupProposal({ name, changes }: ResolvedProposal): boolean {
  const kind = name === FOLLOWING ? 'join' : name.startsWith(`${ASKING}-`) ? 'cluster' : null;
  return changes.every(({ what }) => what === kind);
}

/** The `governance` settings of the federation, a cluster, a region or the council. */
export interface WrittenGovernance {
  readonly place: SourcePath;
  readonly value: Partial<FederationGovernance>;
}

/** Resolves the governance of one decision log. Its operators propose at once to follow the bodies in `followed`. */
export function resolveScope(
  all: readonly WrittenGovernance[],
  usual: readonly Track[],
  usualFromUs: number,
  body: VotingBody,
  followed: readonly string[],
): ResolvedGovernance {
  const merged = Object.assign({}, ...all.map(({ value }) => value)) as WrittenGovernance['value'];
  const tracks = resolveTracks(all, usual, body);
  const polling = defaultPolling(tracks);
  const { from: fromUs = usualFromUs, tires: tiresPpm = 0 } = merged;
  const written = all.flatMap(({ place, value }) =>
    (value.proposals ?? []).map((proposal, i) => ({ proposal, place: place.at('proposals', i) })),
  );
  const { place } = all[0];
  if (followed.length > 0) {
    const follow = Object.fromEntries(followed.map((name) => [name, true]));
    written.push({ proposal: { at: fromUs, name: FOLLOWING, follow } as WrittenProposal, place });
  }
  written.push(...askClusters(written, fromUs, body).map((proposal) => ({ proposal, place })));
  for (const { name, announcedUs } of body.tariffs)
    if (!written.some(({ proposal }) => proposal.tariff === name)) {
      const at = Math.max(fromUs, announcedUs);
      written.push({ proposal: { at, name, tariff: name } as WrittenProposal, place });
    }
  const admitted = written.filter(({ proposal }) => proposal.admit !== undefined);
  const operators = body.homes.length + admitted.length;
  const entries = all.flatMap(({ place, value }) =>
    (value.people ?? []).map((people, i) => ({ people, place: place.at('people', i) })),
  );
  const ruled = all.findLast(({ value }) => value.rule !== undefined);
  return {
    ...(ruled === undefined
      ? {}
      : {
          rule: resolveExtensionUse('votingRules', ruled.value.rule!, ruled.place.at('rule'), body.problems),
        }),
    fromUs,
    lookUs: merged.looks ?? polling.lookUs,
    replaceUs: merged.replaces ?? polling.replaceUs,
    ...(merged.delegateLimit === undefined ? {} : { delegateLimit: merged.delegateLimit }),
    tiresPpm,
    tellers: body.validators,
    people: resolvePeople(entries, operators, body),
    tracks,
    proposals: resolveProposals(written, { ...body, fromUs, tracks, operators }),
  };
}

export function defaultPolling(tracks: readonly Track[]): Pick<ResolvedGovernance, 'lookUs' | 'replaceUs'> {
  const shortestUs = Math.min(...tracks.map(({ ballotUs }) => ballotUs));
  return {
    lookUs: Math.max(SECOND_US, Math.floor(shortestUs / LOOKS_A_BALLOT)),
    replaceUs: Math.floor(shortestUs / 2),
  };
}

/** If a proposal changes the protocol and no proposal sets `clusters`, adds proposals that make it wait for all clusters. */
function askClusters(
  written: readonly { readonly proposal: WrittenProposal }[],
  at: number,
  { speakers, hasAppointedSeats }: VotingBody,
): WrittenProposal[] {
  const isAsked = hasAppointedSeats || written.some(({ proposal }) => proposal.clusters !== undefined);
  if (isAsked || !written.some(({ proposal }) => proposal.protocol !== undefined)) return [];
  const names = [...speakers.keys()];
  return Array.from({ length: Math.ceil(names.length / MAX_CHANGES) }, (_, i) => ({
    at,
    name: `${ASKING}-${i + 1}`,
    clusters: Object.fromEntries(
      names.slice(i * MAX_CHANGES, (i + 1) * MAX_CHANGES).map((name) => [name, true]),
    ),
  }));
}

/** Returns the time at which a cluster's proposal to follow other logs takes effect if nothing delays it. */
export function decidedUs({ fromUs, tracks, hasSafeguards }: ResolvedGovernance): number {
  const following = hasSafeguards === true ? MEMBERSHIP_TRACK : POLICY_TRACK;
  const { discussionUs, ballotUs, timelockUs } = tracks.find(({ name }) => name === following) ?? tracks[0];
  return fromUs + discussionUs + ballotUs + timelockUs;
}

function resolveTracks(
  all: readonly WrittenGovernance[],
  usualTracks: readonly Track[],
  { problems }: Pick<ResolveContext, 'problems'>,
): Track[] {
  const names = new Set(usualTracks.map(({ name }) => name));
  for (const { value } of all) for (const name of Object.keys(value.tracks ?? {})) names.add(name);
  const { place } = all[all.length - 1];
  if (names.size > MAX_TRACKS)
    problems.add(place.at('tracks'), `${names.size} tracks`, `at most ${MAX_TRACKS}`);
  return [...names].map((name) => {
    const usual = usualTracks.find((track) => track.name === name) ?? { ...PLAIN, name, decides: [] };
    // Settings for one track override settings for all tracks, even if those come from a more specific section.
    const spellings = [...all.map(({ value }) => value), ...all.map(({ value }) => value.tracks?.[name])];
    const written = Object.assign({}, ...spellings) as WrittenTrack;
    const own = all.findLast(({ value }) => value.tracks?.[name] !== undefined)?.place.at('tracks', name);
    if (usual.decides.length === 0 && written.decides === undefined)
      problems.add(
        own ?? place,
        `track ${name} has no "decides"`,
        'a list of the changes that it can decide',
      );
    const track = trackFrom(usual, written);
    const error = findTrackError(track);
    if (error !== null)
      problems.add(own ?? place, explain(error), 'passes of at most half of passesUnheard and 50%');
    return track;
  });
}
