/** States a decision in one sentence: who decided, what was adopted in place of what, and who voted for and against. */
import type { ChangeRecord, EntryRecord, ProposalHistory } from '../../../sim/record/decisions.ts';
import { describeChange, STATUS_LABELS } from '../../decisions/decision-text.ts';
import { describeSeats } from '../../decisions/election-text.ts';
import { findDecidingEntry, findStatus, findVoters } from '../../decisions/proposal-status.ts';
import { listOf as listNames, listOperators } from '../../words/lists.ts';
import { summarisePrices } from '../../words/money.ts';
import { labelOfCluster } from '../../words/sentences.ts';
import { listOf, say, timeLink, type Link, type Phrase, type Target } from '../sentence.ts';
import type { Evidence } from './evidence.ts';

/** A side with more voters than this is only counted. */
const MAX_NAMED = 5;

export function openingOf(proposal: ProposalHistory, endUs: number): Target {
  const atUs = findDecidingEntry(proposal, endUs)?.atUs ?? endUs;
  return { view: 'decisions', atUs, options: { cluster: proposal.cluster } };
}

/** Returns the sentence without its full stop. */
export function stateDecision(evidence: Evidence, proposal: ProposalHistory): Phrase {
  const { header, endUs } = evidence;
  const { id, cluster, candidates } = proposal;
  const title: Link = {
    text: proposal.title,
    ...openingOf(proposal, endUs),
    subject: { kind: 'proposal', name: id },
  };
  const isCouncil = /^council( |$)/.test(cluster);
  const body = isCouncil ? 'council' : `operators of ${labelOfCluster(header, cluster)}`;
  const changes =
    candidates === undefined
      ? listOf(
          proposal.changes.map((change) => summariseChange(evidence, proposal, change)),
          2,
        )
      : 'an election to the council';
  const named = say`“${title}” (${changes})`;
  const entry = findDecidingEntry(proposal, endUs);
  const status = findStatus(proposal, endUs);
  if (entry === null || status === 'contested')
    return say`The ${body} had not decided on ${named} when the run ended: its status was “${STATUS_LABELS[status]}”`;
  const when = timeLink(entry.atUs);
  const votes = describeVotes(evidence, proposal, entry);
  if (status === 'no quorum') return say`The ${body} missed the quorum for ${named} at ${when}, ${votes}`;
  if (candidates === undefined && entry.recalled === undefined)
    return say`The ${body} ${status === 'passed' ? 'adopted' : 'rejected'} ${named} at ${when}, ${votes}`;
  const elected = status === 'passed' ? entry.elected : [];
  const losers = elected?.length ? (candidates ?? []).filter((one) => !elected.includes(one)) : [];
  const rivals = losers.length === 0 ? '' : `, but not ${listNames(losers)}`;
  const seats = describeSeats(elected === undefined ? entry : { ...entry, elected });
  const occasion = candidates === undefined ? 'vote' : 'council election';
  return say`In the ${occasion} “${title}” at ${when}, the ${body} ${seats}${rivals}, ${votes}`;
}

/** A tariff is known to the nodes only by its hash, so it is named by its prices and by those that it replaces. */
function summariseChange(
  { decisions, summary }: Evidence,
  proposal: ProposalHistory,
  change: ChangeRecord,
): string {
  const { prices } = change;
  if (prices === undefined) return describeChange(change, decisions);
  const current = summary?.tariffs?.findLast(
    ({ cluster, fromUs }) => cluster === proposal.cluster && fromUs <= proposal.proposedUs,
  );
  const instead =
    current === undefined ? '' : `, instead of ${summarisePrices(current, prices, prices.currency)}`;
  return `a tariff with ${summarisePrices(prices, current ?? null, prices.currency)}${instead}`;
}

function describeVotes(
  { decisions, endUs }: Evidence,
  proposal: ProposalHistory,
  entry: EntryRecord,
): Phrase {
  const { yes, no, abstained, electorate } = entry;
  if (proposal.candidates !== undefined) return say`with ranked votes from ${yes} of ${electorate}`;
  const voters = findVoters(decisions, proposal, endUs);
  const namesOf = (choice: 'yes' | 'no', votes: number): string => {
    const names = voters.filter(({ vote }) => vote === choice).map(({ name }) => name);
    // Delegated or late votes make the count differ from the ballots.
    const isNamed = names.length === votes && votes > 0 && votes <= MAX_NAMED && votes < electorate;
    return isNamed ? ` (${listOperators(names)})` : '';
  };
  const voided = voters.filter(({ vote }) => vote === 'twice').map(({ name }) => name);
  const parts = [
    say`${yes} of ${electorate} in favour${namesOf('yes', yes)}`,
    ...(yes === electorate ? [] : [say`${no} against${namesOf('no', no)}`]),
    ...(abstained === 0 ? [] : [say`${abstained} abstaining`]),
    ...(voided.length > 0 && yes + no + abstained + voided.length <= electorate
      ? [say`${voided.length} void for voting twice (${listOperators(voided)})`]
      : []),
  ];
  return say`with ${listOf(parts)}`;
}
