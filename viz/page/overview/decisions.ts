import { counted } from '../../../formats/quantity-text.ts';
import type { TariffReport } from '../../../sim/checks/money.ts';
import type { ProposalHistory } from '../../../sim/record/decisions.ts';
import { formatSpan } from '../../words/clock.ts';
import { describePrices } from '../../words/money.ts';
import { describeFirstPreferences, describeTieOf } from '../../decisions/decision-text.ts';
import { describeMethod } from '../../decisions/election-text.ts';
import { overlaps, separates } from '../partitions.ts';
import {
  findDecidingEntry,
  findRules,
  findStatus,
  isVotedOn,
  votingDeadline,
} from '../../decisions/proposal-status.ts';
import { describeConditions } from '../../decisions/protocol-changes.ts';
import { openingOf, stateDecision } from './decision-sentence.ts';
import type { Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { listOf, say, timeLink, type Phrase, type Topic } from '../sentence.ts';

/** Counting normally takes a few seconds. A longer wait needs an explanation. */
const LATE_US = 15_000_000;

type Context = Pick<Evidence, 'header' | 'faults' | 'frames' | 'decisions'>;

/** Returns the proposals that were put to a vote, the most notable first. */
function rankProposals({ decisions, endUs }: Evidence): ProposalHistory[] {
  return decisions.proposals
    .filter((one) => isVotedOn(one) && one.proposedUs <= endUs)
    .sort((left, right) => interestOf(right, endUs) - interestOf(left, endUs));
}

/** Describes the proposal with the most unusual history, or else the most far-reaching one that passed. */
export function decisionsTopic(evidence: Evidence): Topic | null {
  const { endUs } = evidence;
  const [proposal] = rankProposals(evidence);
  if (proposal === undefined) return null;
  const course = explainUnusualVote(evidence, proposal, endUs);
  return {
    matter: 'decision',
    guarantees: ['one-decision', 'ballots-counted', 'decisions-act'],
    what: say`${stateDecision(evidence, proposal)}.`,
    why: course.length > 0 ? course : explainUsualVote(evidence, proposal),
    opening: openingOf(proposal, endUs),
  };
}

/** Describes the second proposal, and counts the others. */
export function otherDecisionsTopic(evidence: Evidence): Topic | null {
  const [, ...others] = rankProposals(evidence).filter((one, i) => i === 0 || !isPreparation(one));
  if (others.length === 0) return null;
  const { endUs } = evidence;
  const [second, ...rest] = others;
  const passed = rest.filter((one) => findStatus(one, endUs) === 'passed').length;
  const more =
    rest.length === 0 ? [] : say`; ${passed} of ${counted(rest.length, 'further proposal')} passed`;
  return {
    matter: 'decision',
    what: say`${stateDecision(evidence, second)}${more}.`,
    why: [],
    opening: openingOf(second, endUs),
  };
}

/** Joining a region or a council, and listing the clusters whose readiness counts, only prepare the votes that follow. */
function isPreparation({ changes }: ProposalHistory): boolean {
  return changes.every(
    ({ what, value, operator }) => ['join', 'cluster'].includes(what) && value === 1 && operator === null,
  );
}

function interestOf(proposal: ProposalHistory, endUs: number): number {
  if (proposal.entries.some(({ contestedUs }) => contestedUs !== null)) return 10;
  if (waitOf(proposal, endUs) > LATE_US) return 9;
  if (proposal.extendedUs !== null) return 8;
  const hasPassed = findStatus(proposal, endUs) === 'passed';
  if (isPreparation(proposal)) return hasPassed ? -1 : 0;
  if (!hasPassed) return 0;
  // The decision of a region or a council concerns several clusters.
  return /^(region |council( |$))/.test(proposal.cluster) ? 2 : 1;
}

function explainUsualVote(evidence: Evidence, proposal: ProposalHistory): Phrase[] {
  const { decisions, endUs } = evidence;
  const entry = findDecidingEntry(proposal, endUs);
  if (proposal.candidates === undefined && entry?.recalled === undefined)
    return [...explainCount(proposal, endUs), ...explainEffect(evidence, proposal)];
  // Two sentences leave room for a later decision. The proposal's own page has the rest.
  const [tie] = describeTieOf(decisions, proposal, endUs);
  const deciding = tie === undefined ? describeFirstPreferences(decisions, proposal, endUs) : [tie];
  const counting = entry?.elected?.length ? [...describeMethod(entry), ...deciding] : [];
  return [...(counting.length > 1 ? [] : explainCount(proposal, endUs)), ...counting.map((text) => [text])];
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
  if (cast < votesNeeded)
    return [say`Only ${counted(cast, 'operator')} voted, and the quorum is ${votesNeeded}.`];
  const quorum = say`It needed a quorum of ${counted(votesNeeded, 'vote')}`;
  if (proposal.candidates !== undefined) return [say`${quorum}, and a candidate who voted.`];
  return [say`${quorum} and, with ${cast} cast, ${counted(yesNeeded, 'yes vote')}.`];
}

function explainEffect({ decisions, summary, endUs }: Evidence, proposal: ProposalHistory): Phrase[] {
  const setting = decisions.rules
    .flatMap(({ settings }) => settings)
    .findLast((one) => one.proposal === proposal.id);
  if (setting === undefined)
    return describeConditions(decisions, proposal, endUs)
      .slice(0, 1)
      .map((text) => [text]);
  const { what, fromUs, untilUs } = setting;
  if (what === 'tariff') return explainTariffStart(summary?.tariffs ?? [], proposal, fromUs);
  const end =
    untilUs === null
      ? []
      : say`, and was limited until ${timeLink(untilUs)} unless the operators confirmed it`;
  return [say`The change took effect at ${timeLink(fromUs)}${end}.`];
}

/** An adopted tariff waits for its notice period and a new billing month. `tariffs` holds those that have started. */
function explainTariffStart(
  tariffs: readonly TariffReport[],
  { cluster, changes }: ProposalHistory,
  adoptedUs: number,
): Phrase[] {
  const prices = changes.find(({ what }) => what === 'tariff')?.prices;
  const own = tariffs.filter((one) => one.cluster === cluster);
  if (prices === undefined || own.length === 0) return [];
  const started = own.find(
    (one) => one.fromUs >= adoptedUs && describePrices(one, '') === describePrices(prices, ''),
  );
  return [
    started === undefined
      ? say`The tariff had not started when the run ended.`
      : say`The tariff started at ${timeLink(started.fromUs)}, with a new billing month.`,
  ];
}
