/** Formats proposals, votes and decisions for the terminal. */
import { HOUR_US, MINUTE_US, SECOND_US, NEVER_US } from '../../core/kernel/time.ts';
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import { scheduleOf, trackOf, quorumOfChain, type Chain } from '../../core/governance/log/chain.ts';
import { type Change, CHANGES } from '../../core/governance/documents/changes.ts';
import {
  EXTENDED,
  NO,
  OUTCOMES,
  PASSED,
  YES,
  type Ballot,
  type Delegation,
  type Entry,
  type Proposal,
} from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import { describeChange, describeDuration, formatNumber } from '../../live/client/change-text.ts';
import type { DecidedStep, DecisionLog } from '../../live/client/decision-log.ts';
import { formatTime } from '../../live/client/times.ts';
import { SHARE_NAMES } from '../../viz/words/shares.ts';
import { escapeControls } from '../terminal/lines.ts';
import { describeConsequences } from './consequences.ts';
import { describeReplacement } from './key-replacement.ts';
import { describeProposedTariff } from './tariff-proposal.ts';
import { isReview, votersOn } from '../../core/governance/councils/model-reviews.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { isContinuation } from '../../core/governance/log/continuation.ts';
import { dateOf } from '../../core/governance/log/decisions.ts';
import { describeTerms } from './proposal-terms.ts';
import { describeRemovals } from './removal-text.ts';
import { describeTiming } from './timing.ts';
import { findMissedEffect } from '../../live/client/expiry.ts';

export { formatTime };

/** Formats a relative time in whole units, e.g. `in 12s` or `3min ago`. */
function formatRelativeTime(wallUs: number, nowUs: number): string {
  const us = Math.abs(wallUs - nowUs);
  const unit =
    us >= 48 * HOUR_US ? 24 * HOUR_US : ([HOUR_US, MINUTE_US].find((one) => us >= one) ?? SECOND_US);
  const distance = describeDuration(Math.round(us / unit) * unit);
  return wallUs > nowUs ? `in ${distance}` : `${distance} ago`;
}

function formatDeadline(wallUs: number, nowUs: number): string {
  return `${formatTime(wallUs, nowUs)} (${formatRelativeTime(wallUs, nowUs)})`;
}

function sayShare(ppm: number): string {
  return SHARE_NAMES[ppm] ?? formatNumber(ppm, 'ppm');
}

/** Names the voters on a council's track. */
export function councilVoterOf({ decides }: Track): string {
  return decides.every((what) => CHANGES[what] === 'release') ? 'reviewer' : 'seat';
}

/** Summarises the voting rules of a track. */
export function describeTrack(track: Track, voters = 'operators'): string {
  const { discussionUs, ballotUs, quorumPpm, yesPpm, passPpm, passUnheardPpm, timelockUs, lastsUs } = track;
  const parts = [
    discussionUs > 0 ? `discussion lasts ${describeDuration(discussionUs)}` : '',
    `voting lasts ${describeDuration(ballotUs)}${track.endsEarly ? ', or until the proposal is certain to pass' : ''}`,
    `${sayShare(quorumPpm)} must vote`,
    yesPpm > 0 ? `${sayShare(yesPpm)} of all ${voters} must vote yes` : '',
    `${sayShare(passPpm)} of the yes and no votes must be yes`,
    passUnheardPpm === passPpm ? '' : `${sayShare(passUnheardPpm)} if turnout is very low`,
    timelockUs > 0 ? `in force ${describeDuration(timelockUs)} after the count` : '',
    lastsUs === NEVER_US ? '' : `expires after ${describeDuration(lastsUs)} unless confirmed`,
    track.probationUs > 0 ? `new operators vote after ${describeDuration(track.probationUs)}` : '',
  ];
  return parts.filter((one) => one !== '').join('; ');
}

type CastBallots = readonly Pick<Ballot, 'operator' | 'choice'>[];
type GivenDelegations = readonly Pick<Delegation, 'operator' | 'to' | 'version'>[];

/** Returns one line per choice, with the operators who made it, and a line for those who have not voted. */
function describeVoters(
  voters: readonly Peer[],
  ballots: CastBallots,
  delegations: GivenDelegations,
  log: DecisionLog,
  isOpen: boolean,
): string[] {
  const received = new Map<string, string[]>();
  for (const operator of voters) {
    const choices = new Set(
      ballots.filter((one) => one.operator === operator).map(({ choice }) => choice.join()),
    );
    const delegate = delegations
      .filter((one) => one.operator === operator)
      .reduce(
        (last, one) => (last === null || one.version > last.version ? one : last),
        null as GivenDelegations[number] | null,
      );
    const word =
      choices.size > 1
        ? 'conflicting votes, not counted'
        : choices.size === 0
          ? isOpen
            ? 'not voted yet'
            : 'did not vote'
          : (CHOICE_WORDS[[...choices][0]!] ?? 'a preference');
    const isThrough = choices.size === 0 && delegate !== null && delegate.to !== null;
    const who = `${escapeControls(log.callOperator(operator))}${isThrough ? ` (delegated to ${escapeControls(log.callOperator(delegate.to!))})` : ''}`;
    received.set(word, [...(received.get(word) ?? []), who]);
  }
  return [...received]
    .sort(([left], [right]) => placeOf(left) - placeOf(right))
    .map(([word, who]) => `${word}: ${who.join(', ')}`);
}

const CHOICE_WORDS: Readonly<Record<string, string>> = { [YES]: 'yes', [NO]: 'no', '': 'abstains' };

function placeOf(word: string): number {
  const place = ['yes', 'no', 'abstains'].indexOf(word);
  return place < 0 ? 3 : place;
}

export function describeProposal(log: DecisionLog, name: string, proposal: Proposal): string[] {
  const { chain, open } = log.archive!;
  const { wallUs: nowUs } = log;
  const track = trackOf(chain, proposal);
  const all = [...open.values()];
  const ballots = all.flatMap(({ ballot }) => (ballot?.proposal === name ? [ballot] : []));
  const delegations = all.flatMap(({ delegation }) => delegation ?? []);
  const head = `${log.shortNameOf(name)}  ${escapeControls(proposal.title)}`;
  const by = `proposed by ${escapeControls(log.callOperator(proposal.author))}, track ${proposal.track}`;
  const changes = [...describeChanges(log, proposal), ...describeRemovals(log, proposal.changes)];
  if (track === undefined) return [head, by, ...changes, 'cannot be decided: its track was removed'];
  if (track.ballotUs === 0) return [head, ...changes, 'needs no vote, and waits to be recorded'];
  const { opensWallUs, closesWallUs } = scheduleOf(chain, name, proposal, track);
  const extended = chain.outcomes.get(name) === EXTENDED ? ', extended because the leading side changed' : '';
  const window =
    nowUs < opensWallUs
      ? `discussion until ${formatDeadline(opensWallUs, nowUs)}, then voting until ${formatTime(closesWallUs, nowUs)}`
      : nowUs < closesWallUs
        ? `voting until ${formatDeadline(closesWallUs, nowUs)}${extended}`
        : `voting ended ${formatDeadline(closesWallUs, nowUs)}; ${describeCount(log, name)}`;
  return [
    head,
    by,
    ...changes,
    ...describeConsequences(log, proposal.changes, track.probationUs).map(escapeControls),
    window,
    ...describeReviewers(log, chain, proposal),
    ...describeVoters(votersOn(log.ids, chain, proposal), ballots, delegations, log, nowUs < closesWallUs),
    ...describeComments(log, name),
  ];
}

export function describeReviewers(log: DecisionLog, chain: Chain, proposal: Proposal): string[] {
  if (!isReview(proposal)) return [];
  const names = votersOn(log.ids, chain, proposal).map((one) => log.callOperator(one));
  return [escapeControls(`reviewers: ${names.join(', ')}`)];
}

export function describeChanges(
  log: DecisionLog,
  { changes }: { readonly changes: readonly Change[] },
): string[] {
  const lines = changes.flatMap((change, i) => {
    if (describeReplacement(log, change, changes[i + 1]) !== null) return [];
    return [
      escapeControls(describeReplacement(log, changes[i - 1], change) ?? describeChange(change, log)),
      ...(CHANGES[change.what] === 'tariff' ? describeProposedTariff(log, change.name) : []),
    ];
  });
  return [...lines, ...describeTerms(changes)];
}

/** Lists the comments on a proposal, oldest first. */
function describeComments(log: DecisionLog, proposal: string): string[] {
  return openDocumentsOf(log.archive!, 'comment')
    .filter((one) => one.proposal === proposal)
    .sort((left, right) => left.wallUs - right.wallUs)
    .map(
      ({ operator, wallUs, text }) =>
        `${formatTime(wallUs, log.wallUs)}  ${escapeControls(log.callOperator(operator))}: “${escapeControls(text)}”`,
    );
}

/** After voting has closed, says which validators have not reported their count. */
function describeCount(log: DecisionLog, name: string): string {
  const { chain, open } = log.archive!;
  const listed = new Set(
    [...open.values()].flatMap(({ poll }) =>
      poll?.proposal === name && !poll.isEarly ? [poll.operator] : [],
    ),
  );
  const quorum = quorumOfChain(chain);
  const silent = chain.electorate.filter(({ operator }) => !listed.has(operator));
  if (listed.size >= quorum) return 'the votes are being counted';
  const names = silent.map(({ validator }) => escapeControls(log.callNode(validator))).join(', ');
  return `${listed.size} of the ${quorum} required validators have counted the votes; waiting for ${names}`;
}

export function describeDecision(log: DecisionLog, { height, decision, before }: DecidedStep): string {
  const { entry } = decision;
  const outcome =
    entry.proposal === null
      ? formatAppointments(log, entry)
      : trackOf(before, entry.proposal)?.ballotUs === 0
        ? describeDeclaration(log, entry)
        : describeOutcome(entry);
  const notes = describeTiming(log, log.archive!.chain.names[height]).map(escapeControls);
  return `${height}  ${formatTime(dateOf(entry), log.wallUs)}  ${[outcome, ...notes].join('; ')}`;
}

export function formatAppointments(log: DecisionLog, entry: Entry): string {
  const parts = entry.appointments.map(
    ({ operator, validator }) =>
      `${log.callNode(validator)} is the validator for ${log.callOperator(operator)}`,
  );
  return escapeControls(`${isContinuation(entry) ? 'continued by the operators: ' : ''}${parts.join('; ')}`);
}

/** A validator's declarations have generated titles, so their change is shown instead. */
function describeDeclaration(log: DecisionLog, { proposal, count }: Entry): string {
  const { author, title, changes } = proposal!;
  const text = log.operators.includes(author)
    ? `${title}  (${log.callOperator(author)})`
    : describeChange(changes[0]!, log);
  return `${count!.outcome === PASSED ? 'recorded' : 'refused'}  ${escapeControls(text)}`;
}

export function describeOutcome({ proposal, count }: Entry): string {
  const { yes, no, abstained, electorate, outcome } = count!;
  const abstentions = abstained > 0 ? `, ${abstained} abstained` : '';
  return `${OUTCOMES[outcome]}  ${escapeControls(proposal!.title)}  (${yes} yes, ${no} no${abstentions}, of ${electorate})`;
}

export function describeEntry(log: DecisionLog, { decision, before }: DecidedStep): string[] {
  const { proposal, ballots, delegations, count } = decision.entry;
  if (proposal === null || count === null) return [];
  const track = trackOf(before, proposal)!;
  if (track.ballotUs === 0)
    return [
      ...describeChanges(log, proposal),
      ...describeComments(log, nameOf(log.ids, 'proposal', proposal)),
    ];
  return [
    `proposed by ${escapeControls(log.callOperator(proposal.author))}, track ${proposal.track}: ${describeTrack(track, log.isCouncil ? `${councilVoterOf(track)}s` : undefined)}`,
    ...describeChanges(log, proposal),
    ...describeVoters(votersOn(log.ids, before, proposal), ballots, delegations, log, false),
    ...(count.outcome === PASSED ? describeEffect(log, decision.entry.height) : []),
    ...describeComments(log, nameOf(log.ids, 'proposal', proposal)),
  ];
}

function describeEffect(log: DecisionLog, height: number): string[] {
  const effects = log.archive!.chain.effects.filter((effect) => effect.height === height);
  const [first] = effects;
  const { changes } = log.steps[height - 1]!.decision.entry.proposal!;
  if (first === undefined && changes.some(({ what }) => CHANGES[what] === 'protocol'))
    return ['signed off, but not adopted'];
  if (first === undefined) return ['no effect, because it conflicts with an earlier decision'];
  if (effects.every((one) => findMissedEffect(log.archive!.chain, one) !== undefined))
    return ['no effect, because a confirmation does not revive an expired decision'];
  const { fromWallUs, untilWallUs } = first;
  const until = untilWallUs === NEVER_US ? '' : ` until ${formatTime(untilWallUs, log.wallUs)}`;
  if (CHANGES[first.change.what] === 'release')
    return [
      `on trial from ${formatTime(fromWallUs, log.wallUs)}${until}${effects.length > 1 ? ', then approved everywhere' : ''}`,
    ];
  return [`in force from ${formatTime(fromWallUs, log.wallUs)}${until}`];
}
