/** Compares the verdicts, elections and votes of two runs of either fidelity. */
import type { Pair } from '../../sim/run/divergence.ts';
import { listOf } from './lists.ts';
import type { Finding } from './ranking.ts';
import { describeShortfall, findShortfall, type JudgedRun } from './shortfalls.ts';

export interface Vote {
  readonly body: string;
  readonly proposal: string;
  readonly outcome: string;
  readonly elected?: readonly string[] | undefined;
}

/** Leaves out that a run was stopped early, which its length shows. */
export function compareVerdicts(runs: Pair<JudgedRun>): Finding[] {
  const shortfalls = runs.map(findShortfall).map((one) => (one?.isMinor ? undefined : one));
  const [a, b] = shortfalls;
  if (a !== undefined && a.predicate === b?.predicate) return [{ ...a, text: `Both runs ${a.predicate}.` }];
  return shortfalls.flatMap((one, i) =>
    one === undefined ? [] : { ...one, text: describeShortfall(`Only run ${'AB'[i]}`, one) },
  );
}

/** Describes the first election with other winners, and the first vote with another outcome. */
export function compareVotes([a, b]: Pair<readonly Vote[]>): (Finding & { readonly body: string })[] {
  const pairs = b.flatMap((after) => {
    const before = a.find(({ body, proposal }) => body === after.body && proposal === after.proposal);
    return before === undefined ? [] : { before, after };
  });
  const election = pairs.find(({ before, after }) => listWinners(before) !== listWinners(after));
  const motion = pairs.find((one) => one !== election && one.before.outcome !== one.after.outcome);
  return [election, motion].flatMap((pair) => {
    if (pair === undefined) return [];
    const { before, after } = pair;
    const vote = `“${after.proposal}” in ${after.body}`;
    const text =
      pair === election
        ? `The vote on ${vote} elected ${listWinners(after)} in run B, but ${listWinners(before)} in run A.`
        : `The vote on ${vote} ended as “${after.outcome}” in run B, and as “${before.outcome}” in run A.`;
    return { matter: 'decision', body: after.body, text };
  });
}

export function listWinners({ elected = [] }: Vote): string {
  return listOf(elected.toSorted()) || 'nobody';
}
