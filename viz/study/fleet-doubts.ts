/** States why the answer of a sizing study is withheld or only provisional, and how to confirm it. */
import { max } from 'd3-array';
import type { StudyReport } from '../../sim/study/report.ts';
import type { Doubt, Sizing, SizingAnswer } from '../../sim/study/sizing.ts';

const REASONS: Readonly<Record<Doubt, string>> = {
  'partial-trace': 'only part of the trace was replayed',
  'answers-cut': 'answers were cut short',
  'too-short': 'the runs were too short',
  overloaded: 'the load was still building up',
  'few-requests': 'too few requests were measured',
  'no-margin': 'the goal leaves no margin',
};

const AND = new Intl.ListFormat('en-GB');

function listDoubts({ answers }: Sizing): Doubt[] {
  const all = Object.keys(REASONS) as Doubt[];
  return all.filter((doubt) => answers.some(({ doubts }) => doubts.includes(doubt)));
}

/** Puts the doubts before the answer, in the same sentence. */
export function qualify(sizing: Sizing, answer: string): string {
  const reasons = listDoubts(sizing).map((doubt) => REASONS[doubt]);
  if (reasons.length === 0) return answer;
  return `Provisional, because ${AND.format(reasons)}: ${answer[0].toLowerCase()}${answer.slice(1)}`;
}

/** Names the invalid fleets that keep the study from answering, and the first valid one that meets the goal. */
export function explainWithheld({ fleets }: SizingAnswer): string[] {
  const enough = fleets.find(({ meetsGoal }) => meetsGoal);
  const invalid = fleets.filter(({ isInvalid, size }) => isInvalid && size < (enough?.size ?? Infinity));
  const sizes = AND.format(invalid.map(({ size }) => `${size}`));
  const causes = (['answers-cut', 'too-short'] as const)
    .filter((kind) => invalid.some(({ warnings }) => warnings.includes(kind)))
    .map((kind) => REASONS[kind]);
  const cause = causes.length === 0 ? '' : `, because ${AND.format(causes)}`;
  return [
    `The figures for ${invalid.length === 1 ? 'a fleet' : 'fleets'} of ${sizes} are invalid${cause}.`,
    ...(enough === undefined ? [] : [`A fleet of ${enough.size} meets the goal, but fewer may suffice.`]),
  ];
}

export function listRemedies(sizing: Sizing, traces: StudyReport['traces']): string[] {
  const doubts = listDoubts(sizing);
  const remedies: string[] = [];
  if (doubts.includes('partial-trace'))
    remedies.push('Replay the whole trace, unless this part has its peak load; see the warning.');
  if (doubts.includes('answers-cut'))
    remedies.push('Whole answers may need a larger fleet; see the warning.');
  if (doubts.includes('overloaded')) remedies.push('Sweep again with a longer "warmUp".');
  if (doubts.includes('no-margin'))
    remedies.push('No sample can show a share that only equals the goal, so choose a lower goal.');
  // Longer runs also measure more requests.
  const isWithheld = sizing.answers.some((one) => one.isWithheld);
  if (doubts.includes('too-short') || (isWithheld && sizing.advisedTimes !== undefined))
    remedies.push(adviseLongerRuns(sizing));
  else if (doubts.includes('few-requests')) remedies.push(adviseMoreRequests(sizing, traces));
  return remedies;
}

function adviseLongerRuns({ advisedTimes }: Sizing): string {
  if (advisedTimes === undefined) return 'Sweep again with longer runs.';
  const settings = Object.entries(advisedTimes).map(([key, time]) => `"${key}: ${time}"`);
  return `Sweep again with ${AND.format(settings)}.`;
}

function adviseMoreRequests({ answers }: Sizing, traces: StudyReport['traces']): string {
  const samples = answers
    .filter(({ doubts }) => doubts.includes('few-requests'))
    .map(({ fleets, smallest }) => fleets.find(({ size }) => size === smallest)!);
  const factor = max(samples, ({ requests, requestsNeeded }) => Math.ceil(requestsNeeded! / requests));
  const means =
    traces === undefined ? 'add seeds, or lengthen the runs' : 'replay a longer part of the trace';
  return `Measure ${factor} times as many requests: ${means}.`;
}
