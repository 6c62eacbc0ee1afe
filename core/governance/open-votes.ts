/** Predicts the result of an open vote. */
import type { Pure } from '../kernel/peers.ts';
import { votersOn } from './councils/model-reviews.ts';
import { PASSED, YES, type Proposal } from './documents/documents.ts';
import { openDocumentsOf, type Archive } from './log/archive.ts';
import { trackOf } from './log/chain.ts';
import { countBallots } from './voting/tally.ts';

/** Returns false if an open proposal would fail even if everyone who has not voted yet voted yes. */
export function canStillPass(ids: Pure, archive: Archive, name: string, proposal: Proposal): boolean {
  const { chain } = archive;
  const track = trackOf(chain, proposal);
  if (track === undefined) return false;
  const voters = votersOn(ids, chain, proposal);
  const cast = openDocumentsOf(archive, 'ballot').filter((one) => one.proposal === name);
  const hoped = voters
    .filter((voter) => cast.every(({ operator }) => operator !== voter))
    .map((operator) => ({ operator, choice: [YES] }));
  return countBallots(track, voters, [...cast, ...hoped], []).outcome === PASSED;
}
