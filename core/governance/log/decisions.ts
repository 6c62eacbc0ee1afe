import type { Pure } from '../../kernel/peers.ts';
import { HOUR_US } from '../../kernel/time.ts';
import {
  documentOf,
  dropDocument,
  ALREADY_RECORDED,
  sortedOpenDocuments,
  openDocumentsOf,
  storeDocument,
  type Archive,
  type ArchiveContext,
} from './archive.ts';
import { beginChain, extendChain, isCounted, type Chain } from './chain.ts';
import { EXTENDED, type Decision, type Entry, type GovernanceDocument } from '../documents/documents.ts';
import { FORGED, acceptsComments, isPollTimely } from './validation.ts';
import { findProposalError, isSignedByValidator, isValidDecision } from './entries.ts';
import { nameOf } from '../documents/hashes.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isCurrentQuorum, mayContest } from './continuation.ts';
import { forkOf, type Fork } from './branches.ts';
import { choicesIn, findSettled } from './settlement.ts';

/** A conflicting entry that arrives after this long no longer changes the log (R8.2-5). */
const CONTESTABLE_US = 30 * 24 * HOUR_US;

/** Adds a decided entry, handling forks. Returns the error, or null. */
export function acceptDecision(keeper: ArchiveContext, name: string, decision: Decision): Reason | null {
  const { pure, archive, now } = keeper;
  const { chain, decisions } = archive;
  const { height } = decision.entry;
  if (chain.names[height] === name) return ALREADY_RECORDED;
  if (height > chain.height + 1) return extendSuspended(keeper, name, decision);
  if (height < 1) return because('entries-missing');
  // Anyone may submit old entries, so check the parent hash before the costly replay of the log.
  if (decision.entry.before !== chain.names[height - 1]) return FORGED;
  const held = decisions.at(height - 1);
  if (held !== undefined && !isContestable(held.entry, now.wallUs)) return because('entry-too-late');
  if (held !== undefined && !mayContest(chain, decision.entry, now.wallUs) && !isWanted(keeper, name))
    return because('signers-out-of-office');
  const before = height > chain.height ? chain : chainAt(pure, archive, height - 1);
  if (!isValidDecision(pure, before, decision)) return FORGED;
  if (height > chain.height && rivalsOf(archive).length === 0) {
    append(keeper, decision);
    appendKnownDecisions(keeper);
    return null;
  }
  if (held !== undefined) {
    // A fork: neither entry is in force until the operators choose one.
    if (findChosen(keeper, before, [held, decision]) === held) return because('other-entry-chosen');
    truncateLog(keeper, before);
  }
  storeDocument(keeper, name, documentOf({ decision }));
  appendKnownDecisions(keeper);
  if (held !== undefined) dropObsolete(keeper);
  return null;
}

export function isContestable(entry: Entry, wallUs: number): boolean {
  return wallUs <= dateOf(entry) + CONTESTABLE_US;
}

/** Returns true if a quorum of the current operators has chosen an entry, in a fork that this node has not seen. */
function isWanted({ archive, now }: ArchiveContext, entry: string): boolean {
  const choices = openDocumentsOf(archive, 'resolution').filter((one) => one.entry === entry);
  return isCurrentQuorum(archive.chain, choices, now.wallUs);
}

/** Stores a later entry of a suspended branch. A settlement needs a quorum at the end of each branch. */
function extendSuspended(keeper: ArchiveContext, name: string, decision: Decision): Reason | null {
  const { pure, archive } = keeper;
  const path: Decision[] = [];
  for (let parent = decision.entry.before; parent !== archive.chain.head; parent = path[0].entry.before) {
    const known = archive.open.get(parent)?.decision;
    if (!known) return because('entries-missing');
    path.unshift(known);
  }
  const before = path.reduce((made, one) => extendChain(pure, made, one), archive.chain);
  if (!isValidDecision(pure, before, decision)) return FORGED;
  storeDocument(keeper, name, documentOf({ decision }));
  appendKnownDecisions(keeper);
  return null;
}

/** Returns when an entry was made. A continuation's own `wallUs` is its predecessor's, which may be months earlier. */
export function dateOf({ wallUs, continuedWallUs }: Entry): number {
  return Math.max(wallUs, continuedWallUs ?? 0);
}

/** Replays the log up to a height. */
function chainAt(pure: Pure, { charter, chain, decisions }: Archive, height: number): Chain {
  return decisions
    .slice(0, height)
    .reduce((made, decision) => extendChain(pure, made, decision), beginChain(pure, chain, charter));
}

/** Heights are zero-padded so that keys sort in log order. */
function decisionKey(height: number): string {
  return `decision/${String(height).padStart(6, '0')}`;
}

function append(keeper: ArchiveContext, decision: Decision): void {
  const { archive, pure } = keeper;
  archive.decisions.push(decision);
  archive.chain = extendChain(pure, archive.chain, decision);
  keeper.keep(decisionKey(archive.chain.height), documentOf({ decision }));
  if (archive.open.has(archive.chain.head)) dropDocument(keeper, archive.chain.head);
  const { proposal, count } = decision.entry;
  if (count?.outcome === EXTENDED) {
    // Reset the proposal's first-seen time, so that voters get the whole extended voting period even after a late
    // count.
    const id = nameOf(pure, 'proposal', proposal!);
    if (archive.open.has(id)) storeDocument(keeper, id, documentOf({ proposal }));
  }
  dropObsolete(keeper);
}

/** Drops obsolete documents. Call it after the log changes, and at startup in case a crash interrupted the cleanup. */
export function dropObsolete(keeper: ArchiveContext): void {
  const isProposal = ([, one]: readonly [string, GovernanceDocument]): boolean => one.proposal !== null;
  const all = sortedOpenDocuments(keeper.archive);
  // Check proposals first, because dropping one makes the documents about it obsolete.
  for (const [name, document] of [...all.filter(isProposal), ...all.filter((one) => !isProposal(one))])
    if (isObsolete(keeper, name, document)) dropDocument(keeper, name);
}

function truncateLog(keeper: ArchiveContext, to: Chain): void {
  const { archive } = keeper;
  for (let height = archive.chain.height; height > to.height; height--) {
    keeper.keep(decisionKey(height), null);
    storeDocument(keeper, archive.chain.names[height], documentOf({ decision: archive.decisions.pop()! }));
  }
  archive.chain = to;
}

/** Returns true if the current log makes a document obsolete. */
function isObsolete({ pure, archive }: ArchiveContext, name: string, document: GovernanceDocument): boolean {
  const { chain, open } = archive;
  const { proposal, ballot, appointment, poll, offer, vote, position, comment } = document;
  const height = (offer ?? vote ?? position)?.height;
  // Other nodes reject a proposal that has become invalid, so it would stay open here forever.
  if (proposal !== null) return isCounted(chain, name) || findProposalError(pure, chain, proposal) !== null;
  if (comment !== null) return !acceptsComments(pure, archive, comment.proposal);
  if (height !== undefined) return height <= chain.height || isOfDiscardedBranch(pure, archive, document);
  if (document.endorsement !== null) return document.endorsement.entry.before !== chain.head;
  if (appointment !== null)
    return appointment.version <= (chain.appointed.get(appointment.operator)?.version ?? 0);
  if (ballot === null && poll === null) return false;
  const id = (ballot ?? poll)!.proposal;
  const about = open.get(id)?.proposal;
  if (!about || isCounted(chain, id)) return true;
  return (
    poll !== null && !(isPollTimely(chain, about, poll) && isSignedByValidator(pure, chain, 'poll', poll))
  );
}

/** Returns true for a consensus message that a resolved fork has left behind. Its branch may have had other validators. */
function isOfDiscardedBranch(
  pure: Pure,
  archive: Archive,
  { offer, vote, position }: GovernanceDocument,
): boolean {
  const { chain } = archive;
  if (rivalsOf(archive).length > 0) return false;
  const message = (offer ?? vote ?? position)!;
  const sort = offer !== null ? 'offer' : vote !== null ? 'vote' : 'position';
  return message.height > chain.height + 1 || !isSignedByValidator(pure, chain, sort, message);
}

/** Returns the known decisions that directly extend the head. More than one means a fork. */
export function rivalsOf(archive: Archive): Decision[] {
  return openDocumentsOf(archive, 'decision').filter(({ entry }) => entry.before === archive.chain.head);
}

/** Appends known decisions until there are no more or a fork is unresolved. */
export function appendKnownDecisions(keeper: ArchiveContext): void {
  const { archive, pure } = keeper;
  for (;;) {
    const rivals = rivalsOf(archive);
    const next = rivals.length > 1 ? findChosen(keeper, archive.chain, rivals) : rivals[0];
    if (next === undefined || !isValidDecision(pure, archive.chain, next)) return;
    for (const rival of rivals) if (rival !== next) dropDocument(keeper, nameOf(pure, 'entry', rival.entry));
    append(keeper, next);
  }
}

/** Describes the unsettled fork at the head of the log, or returns null if there is none. */
export function openForkOf(pure: Pure, archive: Archive): Fork | null {
  const rivals = rivalsOf(archive);
  return rivals.length < 2 ? null : forkOf(pure, archive.chain, rivals, openDocumentsOf(archive, 'decision'));
}

/** Returns the stored entries beyond the first of a suspended or discarded branch, by height. */
export function laterEntriesOf(archive: Archive): Decision[] {
  return openDocumentsOf(archive, 'decision')
    .filter(({ entry }) => !archive.chain.names.includes(entry.before))
    .sort((left, right) => left.entry.height - right.entry.height);
}

/** Returns the documents that prove a log's settlements to the holder of a discarded branch. */
export function settlementDocumentsIn(archive: Archive): GovernanceDocument[] {
  return [
    ...laterEntriesOf(archive).map((decision) => documentOf({ decision })),
    ...openDocumentsOf(archive, 'resolution').map((resolution) => documentOf({ resolution })),
  ];
}

/** Returns true if the two logs fork, and the resolutions in the keeper's archive choose its own branch. */
export function hasDiscarded(keeper: ArchiveContext, other: Archive): boolean {
  const { archive, pure } = keeper;
  const common = other.chain.names.findIndex((name, height) => name !== archive.chain.names[height]) - 1;
  const own = archive.decisions[common];
  const rival = other.decisions[common];
  if (own === undefined || rival === undefined) return false;
  return findChosen(keeper, chainAt(pure, archive, common), [rival, own], other.decisions) === own;
}

/** Returns the forked entry that the operators have chosen. `more` may hold later entries that the archive lacks. */
function findChosen(
  { archive, pure }: ArchiveContext,
  before: Chain,
  rivals: readonly Decision[],
  more: readonly Decision[] = [],
): Decision | undefined {
  const resolutions = openDocumentsOf(archive, 'resolution').filter(
    ({ height }) => height === before.height + 1,
  );
  if (resolutions.length === 0) return undefined;
  const later = [...archive.decisions.slice(before.height), ...openDocumentsOf(archive, 'decision'), ...more];
  const fork = forkOf(pure, before, rivals, later);
  const settled = findSettled(fork, choicesIn(fork, resolutions));
  return rivals.find(({ entry }) => nameOf(pure, 'entry', entry) === settled);
}
