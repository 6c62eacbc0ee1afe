/** What proposals would change, and what has come of them, in sentences. */
import type {
  Decisions,
  ProposalStory,
  ToldChange,
  ToldEntry,
  ToldTally,
} from '../../sim/record/decisions.ts';
import { formatClock } from '../words/clock.ts';
import { SHARE_NAMES } from '../words/shares.ts';
import {
  endOf,
  findCount,
  findRules,
  findStanding,
  findTally,
  findVoters,
  isContested,
  type Standing,
} from './proposal-status.ts';
import { countOf } from '../words/sentences.ts';

const UNITS = [
  [86_400_000_000, 'd'],
  [3_600_000_000, 'h'],
  [60_000_000, 'min'],
  [1_000_000, 's'],
  [1_000, 'ms'],
] as const;

/** `20 s`, `7 d`; fractions of a second come of proportions, and nobody minds them. */
export function sayDuration(us: number | null): string {
  if (us === null || us === Number.MAX_SAFE_INTEGER) return 'for good';
  if (us === 0) return '0 s';
  const rounded = us >= 10_000_000 ? Math.round(us / 1_000_000) * 1_000_000 : us;
  const [size, unit] = UNITS.find(([of]) => rounded % of === 0) ?? [1_000, 'ms'];
  return `${Math.round(rounded / size)} ${unit}`;
}

export function sayShare(ppm: number): string {
  return SHARE_NAMES[ppm] ?? `${Math.round(ppm / 100) / 100} %`;
}

/** By the end of a name one sees what its number counts. */
export function sayValue({ what, name }: ToldChange, value: number | null): string {
  if (value === null) return 'as configured';
  const [off, on] = SWITCHES[what] ?? [];
  if (on !== undefined) return value === 1 ? on : off;
  if (name.endsWith('.endsEarly')) return value === 1 ? 'yes' : 'no';
  const ofWhat = name.replace(/\.(least|most)$/, '');
  if (ofWhat.endsWith('Us')) return sayDuration(value);
  return ofWhat.endsWith('Ppm') ? sayShare(value) : String(value);
}

/** What 0 and 1 mean. */
const SWITCHES: Readonly<Record<string, readonly [off: string, on: string]>> = {
  export: ['to nobody', 'as peerings say'],
  peering: ['suspended', 'in force'],
  model: ['may not run', 'may run'],
  release: ['may not run', 'may run'],
  join: ['not followed', 'followed'],
  node: ['no member', 'may be a member'],
  tariff: ['not in force', 'in force'],
  protocol: ['not in the protocol', 'in the protocol'],
  cluster: ['not asked', 'asked whether it is ready'],
  ready: ['no', 'yes'],
  objection: ['taken back', 'made'],
};

/** What a change is about. */
export function sayThing({ what, name, operator }: ToldChange): string {
  if (operator !== null) return operator;
  switch (what) {
    case 'track': {
      const [track, field = ''] = name.split('.');
      return `${wordsOf(field)}, track ${track}`;
    }
    case 'threshold':
      return 'operators that admit a node';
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
      return `how seats are filled: ${wordsOf(name)}`;
    default:
      return what === 'parameter' ? wordsOf(name) : name;
  }
}

/** `passUnheardPpm` as `pass unheard`. */
function wordsOf(name: string): string {
  return name.replace(/(Us|Ppm|Bytes)$/, '').replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

export function sayChange(change: ToldChange, { proposals }: Decisions): string {
  const { what, name, value, before } = change;
  if (what === 'admit-operator') return `${change.operator} becomes an operator`;
  if (what === 'remove-operator') return `${change.operator} is no operator any more`;
  if (what === 'stand') return `${change.operator} stands for a seat in the council`;
  if (what === 'seat') return `${change.operator} has the seat ${name.split('@')[0]} of the council`;
  if (what === 'recall') return `whoever has the seat ${name.split('@')[0]} of the council loses it`;
  if (what === 'implementation') {
    const [protocol, program] = name.split(' ');
    return `${program} can do ${protocol}, says ${change.operator}, who has made it`;
  }
  if (what === 'confirm')
    return `what “${proposals.find(({ id }) => id === name)?.title ?? name}” has decided stays for good`;
  const instead = before === null || before === value ? '' : ` instead of ${sayValue(change, before)}`;
  return `${sayThing(change)}: ${sayValue(change, value)}${instead}`;
}

export const STANDING_LABELS: Readonly<Record<Standing, string>> = {
  later: 'not proposed yet',
  discussed: 'discussed',
  voting: 'voting',
  counting: 'being counted',
  passed: 'passed',
  rejected: 'rejected',
  'no quorum': 'no quorum',
  contested: 'contested',
  overruled: 'overruled',
  dropped: 'dropped',
};

/** `Why did it pass?`, as far as it is known at a moment. */
export function askWhy(standing: Standing): string {
  if (standing === 'passed') return 'Why did it pass?';
  return standing === 'rejected' || standing === 'no quorum' ? 'Why did it fail?' : 'How does it stand?';
}

/** What has come of a proposal by a moment, and why; or what it waits for. */
export function tellStanding(decisions: Decisions, proposal: ProposalStory, atUs: number): string[] {
  const { opensUs, closesUs, droppedUs, proposedUs } = proposal;
  const standing = findStanding(proposal, atUs);
  const tally = findTally(proposal, atUs);
  const untilUs = endOf(proposal, atUs);
  const extended =
    untilUs === closesUs
      ? []
      : [
          `Others led at ${formatClock(closesUs)} than shortly before, so ballots were extended to ${formatClock(untilUs)}.`,
        ];
  switch (standing) {
    case 'later':
      return [`It is proposed at ${formatClock(proposedUs)}.`];
    case 'discussed':
      return [
        `It is discussed. Ballots begin at ${formatClock(opensUs)} and end at ${formatClock(closesUs)}.`,
      ];
    case 'dropped':
      return [
        `Nobody holds it since ${formatClock(droppedUs!)}: its author is no operator any more, or has proposed too much at once.`,
      ];
    case 'overruled':
      return [
        'Nodes that count had signed another decision in its place, and operators have chosen that one.',
      ];
    case 'voting':
      return [...extended, `Ballots end at ${formatClock(untilUs)}.`, ...tellForecast(tally)];
    case 'counting':
      return [...extended, `Ballots ended at ${formatClock(untilUs)}.`, tellPolls(decisions, proposal, atUs)];
    default:
      return [...extended, ...tellCount(decisions, proposal, findCount(proposal, atUs)!, atUs)];
  }
}

function tellForecast(tally: ToldTally | null): string[] {
  if (tally === null) return [];
  const { yes, no, abstained, votesNeeded, yesNeeded } = tally;
  const missing = votesNeeded - (yes + no + abstained);
  const soFar = `So far ${tellVotes(tally)}.`;
  if (missing > 0) return [soFar, `It waits for ${countOf(missing, 'more vote')}: it takes ${votesNeeded}.`];
  return [
    soFar,
    yes >= yesNeeded
      ? 'If nobody else votes, it passes.'
      : `If nobody else votes, it fails: of these it takes ${yesNeeded} yes.`,
  ];
}

function tellVotes({ yes, no, abstained, electorate }: ToldTally): string {
  const abstentions = abstained === 0 ? '' : `, ${abstained} abstained`;
  return `${yes + no + abstained} of ${electorate} operators voted: ${yes} yes, ${no} no${abstentions}`;
}

function tellPolls(decisions: Decisions, { cluster, polls }: ProposalStory, atUs: number): string {
  const { quorum = 0, operators = [] } = findRules(decisions, cluster, atUs) ?? {};
  const heard = new Set(polls.filter((poll) => poll.atUs <= atUs).map(({ operator }) => operator));
  if (heard.size >= quorum) return 'Enough nodes have said which ballots they have: they agree on the count.';
  const silent = operators.filter(({ name }) => !heard.has(name)).map(({ node }) => node);
  return `${heard.size} of the ${quorum} nodes that it takes have said which ballots they have. It waits for ${silent.join(', ')}.`;
}

function tellCount(decisions: Decisions, proposal: ProposalStory, count: ToldEntry, atUs: number): string[] {
  const { yes, no, abstained, votesNeeded, yesNeeded, outcome, height, contestedUs } = count;
  const when = `Decision ${height}, at ${formatClock(count.atUs)}.`;
  const votes = `${tellVotes(count)}.`;
  const hasQuorum = yes + no + abstained >= votesNeeded;
  const whys = [
    when,
    votes,
    `It takes ${countOf(votesNeeded, 'vote')}, ${hasQuorum ? 'and there were enough' : 'so there were too few'}.`,
    ...(hasQuorum
      ? [
          `Of so many it takes ${yesNeeded} yes, ${yes >= yesNeeded ? 'and there were enough' : 'so it was rejected'}.`,
        ]
      : []),
  ];
  if (isContested(count, atUs))
    return [
      `There are two entries in place ${height} of the chain: nodes that count have signed twice.`,
      'Neither is in force until operators have chosen one.',
      `This one says “${outcome}”. ${votes}`,
    ];
  if (contestedUs !== null && contestedUs <= atUs)
    whys.push('There was another entry in its place, and operators have chosen this one.');
  return outcome === 'passed' ? [...whys, tellEffect(decisions, proposal, atUs)] : whys;
}

/** Whether what it has decided holds at a moment. */
function tellEffect(decisions: Decisions, { id, cluster, changes }: ProposalStory, atUs: number): string {
  if (changes.every(({ what }) => what === 'confirm')) return 'What it confirms stays in force.';
  const settings = findRules(decisions, cluster, atUs)?.settings ?? [];
  const own = settings.filter((setting) => setting.proposal === id);
  if (own.length > 0) {
    const { fromUs, untilUs } = own[0];
    return `It is in force since ${formatClock(fromUs)}${untilUs === null ? '' : `, until ${formatClock(untilUs)} unless it is confirmed`}.`;
  }
  const all = decisions.rules
    .filter((rules) => rules.cluster === cluster)
    .flatMap((rules) => rules.settings)
    .filter((setting) => setting.proposal === id);
  if (all.length === 0) return 'It is not in force yet.';
  return all[0].fromUs <= atUs
    ? 'It is not in force any more: it has run out, or another decision has taken its place.'
    : `It is in force from ${formatClock(all[0].fromUs)} on.`;
}

/** Who has voted how, a line for each answer. */
export function tellVoters(decisions: Decisions, proposal: ProposalStory, atUs: number): string[] {
  const lines = new Map<string, string[]>();
  for (const { name, said, to } of findVoters(decisions, proposal, atUs)) {
    const label = said === 'delegates' ? `${to} votes for` : SAID_LABELS[said];
    lines.set(label, [...(lines.get(label) ?? []), name]);
  }
  return [...lines].map(([label, names]) => `${label}: ${names.join(', ')}`);
}

export const SAID_LABELS = {
  yes: 'yes',
  no: 'no',
  abstains: 'abstains',
  delegates: 'delegates',
  twice: 'two different ballots, which count for nobody',
  nothing: 'no ballot',
} as const;
