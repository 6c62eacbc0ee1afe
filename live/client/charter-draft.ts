/** Drafts a cluster's charter. */
import type { DraftTerms } from '../../core/board/shapes.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type { DecisionLog } from './decision-log.ts';
import { changeTrack, findTrackError, type Track } from '../../core/governance/documents/tracks.ts';
import { SAFEGUARDED_TRACKS } from '../../core/governance/rules/safeguards.ts';
import { trackFrom } from '../../formats/track-fields.ts';
import { spellingHint, readTrackRule } from './change-text.ts';
import { explain } from '../../core/wording/reason.ts';

/** `seats` lists the validators in the order of the operators. */
export function draftCharter(
  { ids, genesis, wallUs }: DecisionLog,
  seats: readonly { readonly validator: Peer; readonly boot: number }[],
  tracks: readonly Track[],
): DraftTerms {
  const charter = {
    scope: CLUSTER,
    genesis: genesisHash(ids, genesis),
    wallUs,
    validators: genesis.operators.map((operator, i) => ({ operator, ...seats[i]! })),
    tracks: [...tracks],
    signatures: [],
    council: null,
  };
  return { draftedWallUs: wallUs, basis: '', charter, entry: null };
}

/** Returns the default tracks, with an optional ballot duration and rules such as `policy.quorum=40%`. */
export function tracksWith(
  ballot: number | undefined,
  rules: readonly string[],
  defaults = SAFEGUARDED_TRACKS,
): Track[] {
  const names = defaults.map(({ name }) => name);
  const parsed = rules.map(readTrackRule);
  const stray = parsed.find(({ track }) => !names.includes(track));
  if (stray !== undefined)
    throw new RangeError(`there is no track ${stray.track}${spellingHint(stray.track, names)}`);
  const repeated = parsed.find((one) =>
    parsed.some(
      ({ track, field, value }) => track === one.track && field === one.field && value !== one.value,
    ),
  );
  if (repeated !== undefined)
    throw new RangeError(`${repeated.track}.${repeated.word} is given two different values; keep one`);
  return defaults.map((usual) => {
    const own = parsed
      .filter(({ track }) => track === usual.name)
      .map(({ word, value }) => [word, word === 'endsEarly' ? value === 1 : value]);
    const track = trackFrom(usual, {
      ...(ballot === undefined ? {} : { ballot }),
      ...Object.fromEntries(own),
    });
    const beyond = parsed.find(({ field, value }) => changeTrack(usual, field, value) === null);
    const error =
      beyond === undefined ? findTrackError(track) : `${beyond.track}.${beyond.word} is out of range`;
    if (error !== null) throw new RangeError(explain(error));
    return track;
  });
}
