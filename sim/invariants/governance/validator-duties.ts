import type { Proposal, Vote } from '../../../core/governance/documents/documents.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { DECLARED, EXTENDED, NONE, SEATED, UNSEATED, YES, type Holding } from './decision-logs.ts';
import { isQuorum } from './recount.ts';
import { flatMap } from '../support/lists.ts';
import { MILLION } from '../support/constants.ts';

/** The next action that a validator must take, and how long it may wait first. */
export interface Duty {
  readonly what: string;
  readonly waitUs: number;
}

/** The step timeout in the first round, and its growth per round. */
const WAIT_US = 2 * SECOND_US;
const GROWTH_US = SECOND_US;
/** The last step that a validator signed in a round, as numbered in the core. */
const NOTHING = 0;
const PREVOTE = 1;
export const UNVOTED: readonly number[] = [SEATED, UNSEATED, ...DECLARED];

/** Returns the validator's next Tendermint step while a decision is pending (R8.2-5). */
export function findStep({ held }: Holding, operator: Peer): Duty | null {
  const { consensus, archive } = held;
  const { chain, open } = archive;
  if (consensus?.height !== chain.height + 1) return null;
  const { round, step, isWhole, entriesFrom } = consensus;
  const documents = [...open.values()];
  const votes = flatMap(documents, ({ vote }) => vote ?? []);
  const offers = flatMap(documents, ({ offer }) => offer ?? []);
  const { length } = chain.electorate;
  const countOf = (some: readonly { readonly operator: Peer }[]): number =>
    new Set(some.map((one) => one.operator)).size;
  const hasQuorum = (at: number, isPrecommit: boolean, entry?: string): boolean => {
    const isIt = (one: Vote): boolean =>
      one.round === at && one.isPrecommit === isPrecommit && one.entry === (entry ?? one.entry);
    return isQuorum(countOf(votes.filter(isIt)), length);
  };
  // The node may not yet know a region's decision that the entry depends on.
  const isKnown = (entry: string): boolean =>
    offers.some(
      (one) =>
        one.entry === entry &&
        one.content.proposal?.changes.some(({ what }) => UNVOTED.includes(what)) !== true,
    );
  if (votes.some((one) => one.entry !== NONE && isKnown(one.entry) && hasQuorum(one.round, true, one.entry)))
    return { what: 'commit the entry that a quorum has precommitted', waitUs: 0 };
  if (consensus.votes.length > 0) return { what: `sign its vote ${step} of round ${round}`, waitUs: 0 };
  const ahead = countOf([...votes, ...offers].filter((one) => one.round > round));
  if (ahead > 0 && (length <= 3 || 3 * ahead >= length))
    return { what: `catch up with validators beyond round ${round}`, waitUs: 0 };
  const waitUs = WAIT_US + round * GROWTH_US;
  if (hasQuorum(round, true)) return { what: `end round ${round}`, waitUs };
  if (step === PREVOTE && hasQuorum(round, false)) return { what: `precommit in round ${round}`, waitUs };
  const isAble = isWhole && round >= entriesFrom!;
  const own = votes.find((one) => one.operator === operator && one.round === round && !one.isPrecommit);
  return step === NOTHING && own === undefined
    ? { what: `vote in round ${round}`, waitUs: isAble ? waitUs : 0 }
    : null;
}

/** Returns the validator's duty to publish its ballot list, if a vote is closed, closing or sure to pass (R8.2-5, R8.2-9). */
export function findList(world: World, holding: Holding, operator: Peer): Duty | null {
  const { machine, scope, held } = holding;
  const { chain, open, heard: received } = held.archive;
  const { wallUs } = world.stepper.clockOf(machine);
  const documents = [...open.values()];
  for (const [name, { proposal }] of open) {
    if (proposal === null || (scope.name === 'council' && UNVOTED.includes(proposal.changes[0].what)))
      continue;
    const track = world.settlements.trackOn(machine, scope, proposal.track, chain.height + 1);
    const own = flatMap(documents, ({ poll }) =>
      poll?.proposal === name && poll.operator === operator ? poll : [],
    );
    if (track === undefined) continue;
    const wasExtended = chain.outcomes.get(name) === EXTENDED;
    const overWallUs = overOf(proposal, track, wasExtended);
    const last = own.filter(({ isEarly }) => !isEarly);
    const due = (what: string): Duty => ({ what: `${what} “${proposal.title}”`, waitUs: 0 });
    // Nodes keep at most two lists per validator.
    if (last.length > 1) continue;
    const openUs = wasExtended ? track.extensionUs : track.discussionUs + track.ballotUs;
    const sinceWallUs = Math.max(received.get(name)!, wasExtended ? chain.wallUs : 0);
    if (wallUs >= Math.max(overWallUs, sinceWallUs + openUs)) {
      if (last.every((poll) => poll.wallUs < overWallUs)) return due('list the ballots on');
    } else if (own.length > 0 && !track.endsEarly) continue;
    else if (last.length === 0 && isSure(holding, name, track))
      return due('close the vote, which can no longer fail, on');
    else if (own.length === 0 && !wasExtended && track.swingUs > 0 && wallUs >= overWallUs - track.swingUs)
      return due('publish the early ballot list for');
  }
  return null;
}

export function overOf({ wallUs }: Proposal, track: Track, wasExtended: boolean): number {
  return wallUs + track.discussionUs + track.ballotUs + (wasExtended ? track.extensionUs : 0);
}

/** Returns true if a vote that may end early has enough unambiguous yes ballots. */
function isSure({ held }: Holding, name: string, track: Track): boolean {
  if (!track.endsEarly) return false;
  const { chain, open } = held.archive;
  const ballots = flatMap([...open.values()], ({ ballot }) => (ballot?.proposal === name ? ballot : []));
  const yes = chain.electorate.filter(({ operator }) => {
    const own = ballots.filter((one) => one.operator === operator);
    return own.length === 1 && own[0].choice.join() === String(YES);
  }).length;
  const share = Math.max(track.quorumPpm, track.yesPpm, track.passPpm, track.passUnheardPpm);
  return yes > 0 && yes * MILLION >= share * chain.electorate.length;
}
