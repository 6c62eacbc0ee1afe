import type { ProposalHistory } from '../../../sim/record/decisions.ts';
import { formatSpan } from '../../words/clock.ts';
import { describeChange, STATUS_LABELS } from '../decision-text.ts';
import { overlaps, separates } from '../partitions.ts';
import { findDecidingEntry, findRules, findStatus, isVotedOn, votingDeadline } from '../proposal-status.ts';
import { describeConditions } from '../protocol-changes.ts';
import type { Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { amountOf, listOf, say, timeLink, type Phrase, type Topic } from '../sentence.ts';

/** Counting normally takes a few seconds. A longer wait needs an explanation. */
const LATE_US = 15_000_000;

type Context = Pick<Evidence, 'header' | 'faults' | 'frames' | 'decisions'>;

/** Describes the proposal with the most unusual history. */
export function decisionsTopic(evidence: Evidence): Topic | null {
  const { decisions, endUs } = evidence;
  const voted = decisions.proposals.filter((one) => isVotedOn(one) && one.proposedUs <= endUs);
  const [proposal] = voted.toSorted((left, right) => interestOf(right, endUs) - interestOf(left, endUs));
  if (proposal === undefined) return null;
  const entry = findDecidingEntry(proposal, endUs);
  const atUs = entry?.atUs ?? endUs;
  const opening = { view: 'decisions', atUs, options: { cluster: proposal.cluster } };
  const title = { text: proposal.title, ...opening, subject: { kind: 'proposal', name: proposal.id } };
  const changes = listOf(
    proposal.changes.map((change) => describeChange(change, decisions).split(/: An account/)[0]),
    2,
  );
  const named = say`${voted.length === 1 ? 'The proposal' : `One of ${voted.length} proposals,`} “${title}” (${changes})${voted.length === 1 ? '' : ','}`;
  const status = findStatus(proposal, endUs);
  const result = { passed: 'passed', rejected: 'was rejected', 'no quorum': 'missed its quorum' }[
    status as string
  ];
  const what =
    entry === null || result === undefined
      ? say`${named} had the status “${STATUS_LABELS[status]}” when the run ended.`
      : say`${named} ${result} at ${timeLink(atUs)}, with ${entry.yes} of ${amountOf(entry.electorate, 'operator')} in favour and ${entry.no} against.`;
  const course = explainUnusualVote(evidence, proposal, endUs);
  const why =
    course.length > 0 ? course : [...explainCount(proposal, endUs), ...explainEffect(evidence, proposal)];
  return {
    weight: 66 + interestOf(proposal, endUs),
    guarantees: ['one-decision', 'ballots-counted', 'decisions-act'],
    what,
    why,
    opening,
  };
}

function interestOf(proposal: ProposalHistory, endUs: number): number {
  if (proposal.entries.some(({ contestedUs }) => contestedUs !== null)) return 10;
  if (waitOf(proposal, endUs) > LATE_US) return 9;
  if (proposal.extendedUs !== null) return 8;
  if (findStatus(proposal, endUs) !== 'passed') return 2;
  // Joining a region or a council only prepares the votes that follow.
  return proposal.changes.every(({ what }) => what === 'join') ? -1 : 0;
}

/** Returns the time from the close of voting to the decision, or to `atUs` if there is none yet. */
function waitOf(proposal: ProposalHistory, atUs: number): number {
  const decidedUs = findDecidingEntry(proposal, atUs)?.atUs ?? Math.min(atUs, proposal.droppedUs ?? atUs);
  return decidedUs - votingDeadline(proposal, atUs);
}

/** Explains a conflict, an extension or a late count that happened by `atUs`. An ordinary vote needs no sentence. */
export function explainUnusualVote(context: Context, proposal: ProposalHistory, atUs: number): Phrase[] {
  return [
    ...explainConflict(proposal, atUs),
    ...explainExtension(context, proposal, atUs),
    ...explainDelay(context, proposal, atUs),
  ];
}

function explainConflict({ entries }: ProposalHistory, atUs: number): Phrase[] {
  const entry = entries.find(({ contestedUs }) => contestedUs !== null && contestedUs <= atUs);
  if (entry === undefined) return [];
  const { contestedUs, settledUs } = entry;
  const end =
    settledUs === null || settledUs > atUs
      ? say`, and neither takes effect until the operators choose one`
      : say`, and the operators chose one at ${timeLink(settledUs)}`;
  return [
    say`At ${timeLink(contestedUs!)}, nodes found that validators had signed two conflicting decisions${end}.`,
  ];
}

function explainExtension({ decisions }: Context, proposal: ProposalHistory, atUs: number): Phrase[] {
  const { closesUs, said: cast, tallies, cluster, track } = proposal;
  const untilUs = votingDeadline(proposal, atUs);
  if (untilUs === closesUs) return [];
  const swingUs =
    findRules(decisions, cluster, closesUs)?.tracks.find(({ name }) => name === track)?.swingUs ?? 0;
  const ballotsIn = (fromUs: number, toUs: number): Phrase => {
    const ballots = cast.filter((one) => one.atUs > fromUs && one.atUs <= toUs);
    const groups = (['yes', 'no'] as const).flatMap((choice) => {
      const names = ballots.filter((one) => one.choice === choice).map(({ operator }) => operator);
      return names.length === 0 ? [] : [say`${listOf(names.sort())} voted ${choice}`];
    });
    return listOf(groups);
  };
  const scoreAt = (timeUs: number): string => {
    const { yes = 0, no = 0 } = tallies.findLast((tally) => tally.atUs <= timeUs) ?? {};
    return `${yes}–${no}`;
  };
  const late = ballotsIn(closesUs - swingUs, closesUs);
  const swing =
    late.length === 0
      ? say`the lead changed`
      : say`${late}, which turned ${scoreAt(closesUs - swingUs)} into ${scoreAt(closesUs)}`;
  const response = ballotsIn(closesUs, Math.min(atUs, untilUs));
  return [
    say`In the last ${formatSpan(Math.ceil(swingUs / 1e6) * 1e6)} before voting closed at ${timeLink(closesUs)}, ${swing}; a late change of the expected result extends the vote, here until ${timeLink(untilUs)}.`,
    ...(response.length === 0
      ? []
      : [say`During the extension, ${response}, which made it ${scoreAt(Math.min(atUs, untilUs))}.`]),
  ];
}

function explainDelay(context: Context, proposal: ProposalHistory, atUs: number): Phrase[] {
  const { header, faults, frames, decisions } = context;
  const waitUs = waitOf(proposal, atUs);
  if (waitUs <= LATE_US) return [];
  const closedUs = votingDeadline(proposal, atUs);
  const isDecided = findDecidingEntry(proposal, atUs) !== null;
  const span = formatSpan(Math.round(waitUs / 1e6) * 1e6);
  const late = say`${isDecided ? 'The decision came' : 'There was still no decision'} ${span} after voting closed at ${timeLink(closedUs)}`;
  const middleUs = closedUs + waitUs / 2;
  const active = faults.filter((fault) => overlaps(fault, middleUs));
  const rules = findRules(decisions, proposal.cluster, closedUs);
  if (active.length === 0 || rules === null) return [say`${late}.`];
  const states = frames.findLast(({ timeUs }) => timeUs <= middleUs)?.states ?? [];
  const validators = [...new Set(rules.operators.map(({ node }) => node))];
  const running = validators.filter(
    (node) => states[header.nodes.findIndex(({ name }) => name === node)] === 'up',
  );
  const connected = Math.max(
    0,
    ...running.map(
      (one) => running.filter((other) => !active.some((fault) => separates(fault, one, other))).length,
    ),
  );
  const cause = listOf(
    active.map((fault) => nameFault(header, fault)),
    2,
  );
  if (connected >= rules.quorum) return [say`${late}, following ${cause}.`];
  return [
    say`${late}, because of ${cause}.`,
    say`Counting the ballots needs ${rules.quorum} of the ${validators.length} validators (the operators’ nodes), and at most ${connected} could reach each other during that time.`,
  ];
}

function explainCount(proposal: ProposalHistory, atUs: number): Phrase[] {
  const entry = findDecidingEntry(proposal, atUs);
  if (entry === null) return [];
  const { yes, no, abstained, votesNeeded, yesNeeded } = entry;
  const cast = yes + no + abstained;
  return cast < votesNeeded
    ? [say`Only ${amountOf(cast, 'operator')} voted, and the quorum is ${votesNeeded}.`]
    : [
        say`It needed a quorum of ${amountOf(votesNeeded, 'vote')} and, with ${cast} cast, ${amountOf(yesNeeded, 'yes vote')}.`,
      ];
}

function explainEffect({ decisions, endUs }: Evidence, proposal: ProposalHistory): Phrase[] {
  const setting = decisions.rules
    .flatMap(({ settings }) => settings)
    .findLast((one) => one.proposal === proposal.id);
  if (setting === undefined)
    return describeConditions(decisions, proposal, endUs)
      .slice(0, 1)
      .map((text) => [text]);
  const { fromUs, untilUs } = setting;
  const end =
    untilUs === null
      ? []
      : say`, and was limited until ${timeLink(untilUs)} unless the operators confirmed it`;
  return [say`The change took effect at ${timeLink(fromUs)}${end}.`];
}
