/** Describes elections and recalls in English, for runs of either fidelity. */
import type { EntryRecord } from '../../sim/record/decisions.ts';
import { listOf } from '../words/lists.ts';

type SeatChanges = Pick<EntryRecord, 'elected' | 'recalled' | 'method'>;

interface Ranking {
  readonly ranking: readonly string[];
  readonly votes: number;
}

/** Returns a clause such as `elected a, b and c` or `recalled a, whose seat went to b`. */
export function describeSeats({ elected, recalled }: SeatChanges): string {
  if (recalled !== undefined) {
    if (recalled.length === 0) return 'recalled nobody, because the seat had no elected holder';
    const successor = elected?.length ? `went to ${listOf(elected)}` : 'stays vacant';
    return `recalled ${listOf(recalled)}, whose seat ${successor}`;
  }
  if (elected === undefined) return 'held an election, whose winners this run does not record';
  return elected.length === 0 ? 'filled no seat' : `elected ${listOf(elected)}`;
}

/** Says how the winners were chosen. Older runs do not record the method. */
export function describeMethod({ method, recalled }: SeatChanges): string[] {
  if (method === undefined) return [];
  const subject = recalled === undefined ? 'The winners were' : 'The successor was';
  if (method === 'lot') return [`${subject} drawn by lot, so the rankings did not count.`];
  const source = recalled === undefined ? '' : ', from the ballots of the last election';
  return [
    method === 'plurality'
      ? `${subject} chosen by plurality${source}: only first preferences count.`
      : `${subject} chosen by ${method}${source}: later preferences count once a candidate is elected or excluded.`,
  ];
}

/** Returns each candidate's first preferences, the most first. */
export function countFirstPreferences(
  candidates: readonly string[],
  ballots: readonly Ranking[],
): (readonly [candidate: string, votes: number])[] {
  const totals = new Map(candidates.map((candidate) => [candidate, 0]));
  for (const { ranking, votes } of ballots) totals.set(ranking[0], (totals.get(ranking[0]) ?? 0) + votes);
  // Fractional weights leave a floating-point error in their sums.
  return [...totals]
    .map(([candidate, votes]) => [candidate, Number(votes.toFixed(6))] as const)
    .sort((a, b) => b[1] - a[1]);
}

/** Shortens `operator 3 of france, operator 1 of france` to `operators 3, 1`, if all are of one cluster. */
export function describeRanking(ranking: readonly string[]): string {
  const parts = ranking.map((name) => /^operator (\d+)( of .+)?$/.exec(name));
  const isOneCluster = parts.every((one) => one !== null && one[2] === parts[0]![2]);
  return isOneCluster && ranking.length > 1
    ? `operators ${parts.map((one) => one![1]).join(', ')}`
    : ranking.join(', ');
}
