/** Describes proposals, their changes and their outcomes in English. */
import type {
  Decisions,
  ProposalHistory,
  ChangeRecord,
  EntryRecord,
  TallyRecord,
} from '../../sim/record/decisions.ts';
import { counted } from '../../formats/quantity-text.ts';
import type { SeatCount } from '../../sim/record/seat-ties.ts';
import { formatClock, formatSpan } from '../words/clock.ts';
import { describePrices } from '../words/money.ts';
import { SHARE_NAMES } from '../words/shares.ts';
import {
  votingDeadline,
  findDecidingEntry,
  findRules,
  findStatus,
  findTally,
  findVoters,
  isContested,
  type ProposalStatus,
  type Voter,
} from './proposal-status.ts';
import { countFirstPreferences, describeMethod, describeRanking, describeSeats } from './election-text.ts';
import { describeTie } from './election-ties.ts';
import { listOf } from '../words/lists.ts';

export function describeTerm(us: number | null): string {
  return us === null || us === Number.MAX_SAFE_INTEGER ? 'permanent' : formatSpan(us);
}

export function formatShare(ppm: number): string {
  return SHARE_NAMES[ppm] ?? `${Math.round(ppm / 100) / 100} %`;
}

/** Formats a setting's value. The suffix of the setting's name (`Us`, `Ppm`) gives the unit. */
export function formatValue({ what, name }: ChangeRecord, value: number | null): string {
  if (value === null) return 'as configured';
  const [off, on] = SWITCHES[what] ?? [];
  if (on !== undefined) return value === 1 ? on : off;
  if (name.endsWith('.endsEarly')) return value === 1 ? 'yes' : 'no';
  const ofWhat = name.replace(/\.(least|most)$/, '');
  if (ofWhat.endsWith('Us')) return describeTerm(value);
  return ofWhat.endsWith('Ppm') ? formatShare(value) : String(value);
}

/** Labels for the values 0 and 1 of each on/off setting. */
const SWITCHES: Readonly<Record<string, readonly [off: string, on: string]>> = {
  export: ['disabled', 'allowed by peerings'],
  peering: ['suspended', 'active'],
  model: ['blocked', 'allowed'],
  release: ['blocked', 'allowed'],
  join: ['not followed', 'followed'],
  node: ['excluded', 'eligible for membership'],
  tariff: ['not in force', 'in force'],
  protocol: ['not in the protocol', 'in the protocol'],
  cluster: ['off the council’s list', 'counted for readiness'],
  ready: ['no', 'yes'],
  objection: ['withdrawn', 'raised'],
};

/** Names the setting or operator that a change affects. */
export function describeTarget({ what, name, operator }: ChangeRecord): string {
  if (operator !== null && what !== 'join') return operator;
  switch (what) {
    case 'track': {
      const [track, field = ''] = name.split('.');
      return `${wordsOf(field)}, track ${track}`;
    }
    case 'threshold':
      return 'operator signatures needed to admit a node';
    case 'export':
      return `export of ${name}`;
    case 'peering':
      return `peering with ${name}`;
    case 'tariff':
      return `tariff ${name.slice(0, 12)}`;
    case 'ready': {
      const [protocol, cluster = 'the cluster'] = name.split(' ');
      return `${cluster} is ready for ${protocol}`;
    }
    case 'objection':
      return `objection to ${name}`;
    case 'join':
      return `decisions of ${name.split('@')[0]}`;
    case 'limit': {
      const [parameter, end] = name.split('.');
      return `${wordsOf(parameter)}, at ${end}`;
    }
    case 'election':
      return `council elections: ${wordsOf(name)}`;
    default:
      return what === 'parameter' ? wordsOf(name) : name;
  }
}

/** Converts `passUnheardPpm` to `pass unheard`. */
function wordsOf(name: string): string {
  return name.replace(/(Us|Ppm|Bytes)$/, '').replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

export function describeChange(change: ChangeRecord, { proposals }: Decisions): string {
  const { what, name, value, before, prices } = change;
  if (prices !== undefined) return `${describeTarget(change)}: ${describePrices(prices, prices.currency)}`;
  if (what === 'admit-operator') return `${change.operator} becomes an operator`;
  if (what === 'remove-operator') return `${change.operator} is removed as an operator`;
  if (what === 'stand') return `${change.operator} is a candidate for the council`;
  if (what === 'join' && change.operator !== null)
    return `${change.operator} holds the cluster's council seat`;
  if (what === 'recall' && !name.includes('.')) return `${name.split('@')[0]} leaves the council`;
  if (what === 'seat' || (what === 'cluster' && change.operator !== null))
    return change.operator === name.split('@')[0]
      ? `${change.operator} has a new seat holder`
      : `${change.operator} takes council seat ${name.split('@')[0]}`;
  if (what === 'recall') return `the holder of council seat ${name.split('@')[0]} is recalled`;
  if (what === 'implementation') {
    const [protocol, program] = name.split(' ');
    return `${program} implements ${protocol}, according to its maintainer ${change.operator}`;
  }
  if (what === 'confirm')
    return `the decision “${proposals.find(({ id }) => id === name)?.title ?? name}” becomes permanent`;
  const instead = before === null || before === value ? '' : ` instead of ${formatValue(change, before)}`;
  return `${describeTarget(change)}: ${formatValue(change, value)}${instead}`;
}

export const STATUS_LABELS: Readonly<Record<ProposalStatus, string>> = {
  later: 'not proposed yet',
  discussed: 'in discussion',
  voting: 'voting',
  counting: 'being counted',
  passed: 'passed',
  rejected: 'rejected',
  'no quorum': 'no quorum',
  contested: 'contested',
  overruled: 'overruled',
  dropped: 'dropped',
};

/** Lists a proposal's changes, or the candidates of an election. */
export function describeChanges({ changes, candidates }: ProposalHistory, decisions: Decisions): string[] {
  return candidates === undefined
    ? changes.map((change) => describeChange(change, decisions))
    : [
        `election to the council, with the ${candidates.length === 1 ? 'candidate' : 'candidates'} ${listOf(candidates)}`,
      ];
}

/** Returns an entry's outcome, or who it elected or recalled. */
export function describeOutcome({ candidates }: ProposalHistory, entry: EntryRecord): string {
  const changesSeats = candidates !== undefined || entry.recalled !== undefined;
  return changesSeats && entry.outcome === 'passed' ? describeSeats(entry) : entry.outcome;
}

export function statusHeading({ candidates }: ProposalHistory, standing: ProposalStatus): string {
  if (standing === 'passed') return candidates === undefined ? 'Why did it pass?' : 'Who won?';
  return standing === 'rejected' || standing === 'no quorum' ? 'Why did it fail?' : 'Current status';
}

export function explainStatus(decisions: Decisions, proposal: ProposalHistory, atUs: number): string[] {
  const { opensUs, closesUs, droppedUs, proposedUs } = proposal;
  const standing = findStatus(proposal, atUs);
  const tally = findTally(proposal, atUs);
  const untilUs = votingDeadline(proposal, atUs);
  const extended =
    untilUs === closesUs
      ? []
      : [
          `The lead changed shortly before ${formatClock(closesUs)}, so voting was extended to ${formatClock(untilUs)}.`,
        ];
  switch (standing) {
    case 'later':
      return [`It will be proposed at ${formatClock(proposedUs)}.`];
    case 'discussed':
      return [
        `It is in discussion. Voting opens at ${formatClock(opensUs)} and closes at ${formatClock(closesUs)}.`,
      ];
    case 'dropped':
      return [
        `It was dropped at ${formatClock(droppedUs!)}: its author is no longer an operator, or has too many open proposals.`,
      ];
    case 'overruled':
      return ['Validators signed a conflicting decision, and the operators chose that one.'];
    case 'voting':
      return [...extended, `Voting closes at ${formatClock(untilUs)}.`, ...describeForecast(proposal, tally)];
    case 'counting':
      return [
        ...extended,
        `Voting closed at ${formatClock(untilUs)}.`,
        describePolls(decisions, proposal, atUs),
      ];
    default:
      return [...extended, ...explainResult(decisions, proposal, findDecidingEntry(proposal, atUs)!, atUs)];
  }
}

function describeForecast(proposal: ProposalHistory, tally: TallyRecord | null): string[] {
  if (tally === null) return [];
  const { yes, no, abstained, votesNeeded, yesNeeded } = tally;
  const missing = votesNeeded - (yes + no + abstained);
  const soFar = `So far ${describeTally(proposal, tally)}.`;
  if (missing > 0)
    return [soFar, `It needs ${counted(missing, 'more vote')} to reach the quorum of ${votesNeeded}.`];
  if (proposal.candidates !== undefined) return [soFar, 'The election has its quorum.'];
  return [
    soFar,
    yes >= yesNeeded
      ? 'If nobody else votes, it passes.'
      : `If nobody else votes, it fails: it needs ${counted(yesNeeded, 'yes vote')}.`,
  ];
}

export function describeTally(
  { candidates }: ProposalHistory,
  { yes, no, abstained, electorate }: TallyRecord,
): string {
  const abstentions = abstained === 0 ? '' : `, ${abstained} abstained`;
  if (candidates !== undefined)
    return `${yes} of ${electorate} operators ranked the candidates${abstentions}`;
  return `${yes + no + abstained} of ${electorate} operators voted: ${yes} yes, ${no} no${abstentions}`;
}

function describePolls(decisions: Decisions, { cluster, polls }: ProposalHistory, atUs: number): string {
  const { quorum = 0, operators = [] } = findRules(decisions, cluster, atUs) ?? {};
  const polled = new Set(polls.filter((poll) => poll.atUs <= atUs).map(({ operator }) => operator));
  if (polled.size >= quorum)
    return 'Enough validators have reported their ballots, and are now agreeing on the result.';
  const silent = operators.filter(({ name }) => !polled.has(name)).map(({ node }) => node);
  return `${polled.size} of the ${quorum} required validators have reported their ballots. Waiting for ${silent.join(', ')}.`;
}

function explainResult(
  decisions: Decisions,
  proposal: ProposalHistory,
  count: EntryRecord,
  atUs: number,
): string[] {
  const { yes, no, abstained, votesNeeded, yesNeeded, outcome, height, contestedUs } = count;
  const when = `Decision ${height}, at ${formatClock(count.atUs)}.`;
  const votes = `${describeTally(proposal, count)}.`;
  const hasQuorum = yes + no + abstained >= votesNeeded;
  const whys = [
    when,
    votes,
    `The quorum of ${counted(votesNeeded, 'vote')} was ${hasQuorum ? 'reached' : 'not reached'}.`,
    ...(hasQuorum && proposal.candidates === undefined
      ? [
          `At this turnout it needed ${counted(yesNeeded, 'yes vote')}, so it ${yes >= yesNeeded ? 'passed' : 'was rejected'}.`,
        ]
      : []),
  ];
  if (isContested(count, atUs))
    return [
      `Validators signed two conflicting entries at position ${height} of the decision log.`,
      'Neither takes effect until the operators choose one.',
      `This one says “${describeOutcome(proposal, count)}”. ${votes}`,
    ];
  if (contestedUs !== null && contestedUs <= atUs)
    whys.push('There was a conflicting entry, and the operators chose this one.');
  if (outcome === 'passed' && (proposal.candidates !== undefined || count.recalled !== undefined))
    return [
      `The region ${describeSeats(count)}.`,
      ...whys,
      ...(count.elected?.length ? describeMethod(count) : []),
      ...describeFirstPreferences(decisions, proposal, atUs),
      ...describeTieOf(decisions, proposal, atUs),
      ...describeTerms(decisions, proposal),
    ];
  if (outcome === 'rejected' && proposal.candidates !== undefined)
    whys.push('No candidate agreed to stand, which it does by ranking itself on its own ballot.');
  return outcome === 'passed' ? [...whys, describeEffect(decisions, proposal, atUs)] : whys;
}

/** Returns nothing unless the recorded rankings add up to the count, which they do not with delegated or late votes. */
function listRankings(decisions: Decisions, proposal: ProposalHistory, atUs: number): SeatCount['ballots'] {
  const ballots = findVoters(decisions, proposal, atUs).flatMap(({ name, ranking }) =>
    ranking === undefined ? [] : { operator: name, ranking, votes: 1 },
  );
  return ballots.length === findTally(proposal, atUs)?.yes ? ballots : [];
}

/** Returns nothing unless a tie decided a seat in this election or recall. */
export function describeTieOf(decisions: Decisions, proposal: ProposalHistory, atUs: number): string[] {
  const history = decisions.proposals
    .flatMap((one) => {
      const entry = one.cluster === proposal.cluster ? findDecidingEntry(one, atUs) : null;
      if (entry?.elected === undefined) return [];
      const { id, candidates } = one;
      return { ...entry, id, ...(candidates && { candidates }), ballots: listRankings(decisions, one, atUs) };
    })
    .sort((a, b) => a.height - b.height);
  return describeTie(history.slice(0, history.findIndex(({ id }) => id === proposal.id) + 1));
}

export function describeFirstPreferences(
  decisions: Decisions,
  proposal: ProposalHistory,
  atUs: number,
): string[] {
  const ballots = listRankings(decisions, proposal, atUs);
  if (ballots.length === 0) return [];
  const totals = countFirstPreferences(proposal.candidates!, ballots);
  if (totals.length > 1 && totals.every(([, votes]) => votes === totals[0][1]))
    return [`Each candidate had ${counted(totals[0][1], 'first preference')}.`];
  return [`First preferences: ${totals.map(([name, votes]) => `${votes} for ${name}`).join(', ')}.`];
}

function describeTerms({ rules }: Decisions, { id }: ProposalHistory): string[] {
  const seats = rules.flatMap(({ settings }) =>
    settings.filter(({ what, proposal }) => what === 'seat' && proposal === id),
  );
  const lines = seats.map(({ name, operator, fromUs, untilUs }) => {
    const end = untilUs === null ? 'has no end' : `runs until ${formatClock(untilUs)}`;
    return `The term of ${operator} in seat ${name.split('@')[0]} starts at ${formatClock(fromUs)} and ${end}.`;
  });
  return [...new Set(lines)];
}

function describeEffect(
  decisions: Decisions,
  { id, cluster, changes }: ProposalHistory,
  atUs: number,
): string {
  if (changes.every(({ what }) => what === 'confirm')) return 'The confirmed decision stays in force.';
  const settings = findRules(decisions, cluster, atUs)?.settings ?? [];
  const own = settings.filter((setting) => setting.proposal === id);
  if (own.length > 0) {
    const { fromUs, untilUs } = own[0];
    return `It has been in force since ${formatClock(fromUs)}${untilUs === null ? '' : `, until ${formatClock(untilUs)} unless it is confirmed`}.`;
  }
  const all = decisions.rules
    .filter((rules) => rules.cluster === cluster)
    .flatMap((rules) => rules.settings)
    .filter((setting) => setting.proposal === id);
  if (all.length === 0) return 'It is not in force yet.';
  return all[0].fromUs <= atUs
    ? 'It is no longer in force: it expired, or a later decision replaced it.'
    : `It takes effect at ${formatClock(all[0].fromUs)}.`;
}

/** Lists the voters, with one line per choice. */
export function describeVoters(decisions: Decisions, proposal: ProposalHistory, atUs: number): string[] {
  const lines = new Map<string, string[]>();
  const rankings: string[] = [];
  for (const voter of findVoters(decisions, proposal, atUs)) {
    const label = describeVote(voter);
    if (voter.ranking === undefined) lines.set(label, [...(lines.get(label) ?? []), voter.name]);
    else rankings.push(`${voter.name} ${label}`);
  }
  return [...rankings, ...[...lines].map(([label, names]) => `${label}: ${names.join(', ')}`)];
}

export function describeVote({ vote, to, ranking }: Pick<Voter, 'vote' | 'to' | 'ranking'>): string {
  if (ranking !== undefined) return `ranks ${describeRanking(ranking)}`;
  return vote === 'delegates' ? `delegated to ${to}` : VOTE_LABELS[vote];
}

const VOTE_LABELS = {
  yes: 'yes',
  no: 'no',
  abstains: 'abstains',
  ranks: 'ranks the candidates (order not recorded)',
  twice: 'void (conflicting ballots)',
  nothing: 'not voted',
} as const;
