import type { Peer, Pure } from '../../kernel/peers.ts';
import { openDocumentsOf, type Archive, type ArchiveContext } from './archive.ts';
import { isCounted, scheduleOf, trackOf, type Chain } from './chain.ts';
import type { GovernanceDocument, Poll, Proposal } from '../documents/documents.ts';
import { findProposalError, isSignedByOperator, isSignedByValidator } from './entries.ts';
import { nameOf } from '../documents/hashes.ts';
import { isCertainToPass } from '../voting/tally.ts';
import type { Track } from '../documents/tracks.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isValidEndorsement } from './continuation.ts';

/** Upper bound on the clock skew between correct nodes. */
const SKEW_US = 30_000_000;
export const FORGED = because('signer-unauthorised');

/** Validates a document against the current head of the log. Returns the error, or null. */
export function findDocumentError(
  { pure, archive, now }: ArchiveContext,
  name: string,
  document: GovernanceDocument,
): Reason | null {
  const { chain, open } = archive;
  const { proposal, ballot, delegation, appointment, poll, offer, vote, resolution, position, comment } =
    document;
  if (proposal !== null) {
    if (isCounted(chain, name)) return because('already-decided');
    return findProposalError(pure, chain, proposal);
  }
  if (comment !== null) {
    if (!acceptsComments(pure, archive, comment.proposal)) return because('unknown-proposal');
    if (comment.text.trim() === '') return because('empty-comment');
    const isOfOne = isByOperator(chain, comment) && comment.wallUs <= now.wallUs + SKEW_US;
    return isOfOne && isSignedByOperator(pure, 'comment', comment) ? null : FORGED;
  }
  if (ballot !== null || poll !== null) {
    const about = open.get((ballot ?? poll)!.proposal)?.proposal;
    if (!about) return because('proposal-not-open');
    if (ballot !== null)
      return isByVoter(chain, ballot) && isSignedByOperator(pure, 'ballot', ballot) ? null : FORGED;
    const isInTime = poll!.wallUs <= now.wallUs + SKEW_US && isPollTimely(chain, about, poll!);
    return isInTime && isSignedByValidator(pure, chain, 'poll', poll!) ? null : FORGED;
  }
  if (document.endorsement !== null) {
    const { before, continuedWallUs } = document.endorsement.entry;
    if (before !== chain.head) return because('other-height');
    if (!isValidEndorsement(pure, chain, document.endorsement)) return FORGED;
    return continuedWallUs! <= now.wallUs + SKEW_US ? null : because('dated-in-future');
  }

  const { chain: of } = (delegation ?? appointment ?? offer ?? vote ?? resolution ?? position)!;
  if (of !== chain.id) return because('other-log');
  if (delegation !== null)
    return isByVoter(chain, delegation) && isSignedByOperator(pure, 'delegation', delegation) ? null : FORGED;
  if (appointment !== null) {
    if (appointment.version <= (chain.appointed.get(appointment.operator)?.version ?? 0))
      return because('appointment-replaced');
    return isByOperator(chain, appointment) && isSignedByOperator(pure, 'appointment', appointment)
      ? null
      : FORGED;
  }
  if (resolution !== null) {
    if (resolution.height > chain.height + 1) return because('entries-missing');
    return hasBeenOperator(archive, resolution) && isSignedByOperator(pure, 'resolution', resolution)
      ? null
      : FORGED;
  }

  if ((offer ?? vote ?? position)!.height !== chain.height + 1) return because('other-height');
  if (vote !== null) return isSignedByValidator(pure, chain, 'vote', vote) ? null : FORGED;
  if (position !== null) return isSignedByValidator(pure, chain, 'position', position) ? null : FORGED;
  const matchesHash = nameOf(pure, 'entry', offer!.content) === offer!.entry;
  return matchesHash && isSignedByValidator(pure, chain, 'offer', offer!) ? null : FORGED;
}

/** Number of recently counted proposals that still accept comments. */
const RECENT = 16;

/** Returns true if a proposal accepts comments. */
export function acceptsComments(pure: Pure, archive: Archive, proposal: string): boolean {
  const { chain, open } = archive;
  if (open.has(proposal) || [...chain.outcomes.keys()].slice(-RECENT).includes(proposal)) return true;
  if ([...chain.rfcs.values()].some((rfc) => !rfc.isInForce && rfc.proposal === proposal)) return true;
  // An entry on a contested branch may be reinstated.
  return openDocumentsOf(archive, 'decision').some(
    ({ entry }) => entry.proposal !== null && nameOf(pure, 'proposal', entry.proposal) === proposal,
  );
}

function isByOperator({ rules }: Chain, { operator }: { readonly operator: Peer }): boolean {
  return rules.seats.some((seat) => seat.operator === operator);
}

function isByVoter({ electorate }: Chain, { operator }: { readonly operator: Peer }): boolean {
  return electorate.some((seat) => seat.operator === operator);
}

/** Includes former operators, because a resolution may concern an old entry, and those whom a suspended entry admits. */
function hasBeenOperator(archive: Archive, { operator }: { readonly operator: Peer }): boolean {
  const { charter, effects } = archive.chain;
  const changes = [
    ...effects.map(({ change }) => change),
    ...openDocumentsOf(archive, 'decision').flatMap(({ entry }) => entry.proposal?.changes ?? []),
  ];
  return (
    charter.validators.some((seat) => seat.operator === operator) ||
    changes.some(({ subject, validator }) => subject === operator && validator !== null)
  );
}

/** Returns false if a poll was signed too early for the voting period, including any extension of that period. */
export function isPollTimely(chain: Chain, proposal: Proposal, poll: Poll): boolean {
  const track = trackOf(chain, proposal);
  if (track === undefined) return false;
  const { earlyWallUs, closesWallUs } = scheduleOf(chain, poll.proposal, proposal, track);
  if (poll.isEarly) return earlyWallUs !== null && poll.wallUs >= earlyWallUs;
  const operators = chain.electorate.map(({ operator }) => operator);
  const fromWallUs = Math.max(closesWallUs, extensionEndWallUs(chain, poll.proposal, track));
  return poll.wallUs >= fromWallUs || isCertainToPass(track, operators, poll.ballots);
}

/**
 * Returns the earliest end of an extended voting period, or 0 if it was not extended (R8.2-9). Without this bound, the
 * polls of a late first count could also serve as the second count, leaving voters no time to respond.
 */
export function extensionEndWallUs({ extended }: Chain, proposal: string, { extensionUs }: Track): number {
  const wallUs = extended.get(proposal);
  return wallUs === undefined ? 0 : wallUs + minOpenUs(extensionUs);
}

/**
 * Returns how long a vote stays open after a node first sees it, so that backdating a proposal cannot end the vote
 * before others learn of it. The result is below `wholeUs` to allow for clock skew and gossip delay.
 */
export function minOpenUs(wholeUs: number): number {
  return Math.max(Math.floor(wholeUs / 2), wholeUs - SKEW_US);
}
