/** States the smallest fleet that meets the objective, and the reasons to doubt that answer. */
import { greatest, least } from 'd3-array';
import type { StudyReport } from '../../sim/study/report.ts';
import {
  listFlatteringWarnings,
  listPartShares,
  NET_SHARE,
  scopeOf,
  type Fleet,
  type Sizing,
  type SizingAnswer,
} from '../../sim/study/sizing.ts';
import type { Estimate } from '../../sim/study/statistics.ts';
import type { Factor, Headline } from '../figures/study-data.ts';
import { explainWithheld, listRemedies, qualify } from './fleet-doubts.ts';
import { explainMiss } from './fleet-limits.ts';
import { labelSettings } from './labels.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

const MAX_ANSWERS = 12;
/** A fleet is not said to be close if it, or a part of its demand, is further below the goal. In percentage points. */
const MAX_SHORTFALL = 20;

type SizedStudy = StudyReport & { readonly sizing: Sizing };

export function describeSizing(
  study: SizedStudy,
  factors: readonly Factor[],
): Required<Pick<Headline, 'text' | 'answers' | 'remarks'>> {
  const { sizing, variants, traces } = study;
  const { answers, goal } = sizing;
  const scope = scopeOf(sizing.metric);
  const aim = `the objective for ${goal} % of ${scope === '' ? 'requests' : `the requests of ${scope}`}`;
  const opening = (text: string): string => (traces === 'fixed' ? `On this one trace: ${text}` : text);
  const remarks = listRemarks(study);
  if (answers.length === 1) {
    const [answer] = answers;
    const lead =
      answer.smallest === null
        ? describeNone(study.sizing, aim)
        : `The smallest fleet that meets ${aim} is ${nameFleet(study, answer.smallest)}.`;
    return {
      text: opening([qualify(sizing, lead), ...explainAnswer(study, answer)].join(' ')),
      answers: [],
      remarks,
    };
  }
  const others = factors.filter(({ path }) => path !== sizing.setting);
  const isMixed = answers.some(({ doubts }) => doubts.length === 0);
  const lines = answers.slice(0, MAX_ANSWERS).map((answer) => {
    const condition = labelSettings(variants[answer.fleets[0].variant], others);
    const none = answer.isWithheld ? 'unknown' : 'none';
    const result = answer.smallest === null ? none : nameFleet(study, answer.smallest);
    const mark = answer.doubts.length > 0 && isMixed ? ' (provisional)' : '';
    return [`${condition}: ${result}${mark}.`, ...explainAnswer(study, answer)].join(' ');
  });
  if (answers.length > MAX_ANSWERS)
    remarks.unshift(`These are the first ${MAX_ANSWERS} of ${answers.length} answers. study.json has all.`);
  return { text: opening(qualify(sizing, describeRange(study, aim))), answers: lines, remarks };
}

/** Summarises the answers for all values of the other settings. */
function describeRange(study: SizedStudy, aim: string): string {
  const { answers } = study.sizing;
  const sizes = answers.flatMap(({ smallest }) => smallest ?? []);
  if (sizes.length === 0) return describeNone(study.sizing, aim);
  const low = least(sizes)!;
  const high = greatest(sizes)!;
  const range = `${low === high ? '' : `${low} to `}${nameFleet(study, high)}`;
  const withheld = answers.filter(({ isWithheld }) => isWithheld).length;
  const unmet = answers.length - sizes.length - withheld;
  const exceptions = [
    ...(unmet === 0 ? [] : [`in ${unmet} of ${answers.length} cases no tried fleet does`]),
    ...(withheld === 0 ? [] : [`in ${withheld} of ${answers.length} cases it is unknown`]),
  ];
  const exception = exceptions.length === 0 ? '' : `, but ${exceptions.join(', and ')}`;
  return `The smallest fleet that meets ${aim} is ${range}${exception}.`;
}

function describeNone({ answers }: Sizing, aim: string): string {
  return answers.some(({ isWithheld }) => isWithheld)
    ? `The study cannot tell the smallest fleet that meets ${aim}.`
    : `No fleet that was tried meets ${aim}.`;
}

/** Returns e.g. `2 × server`, or `2 × france/server` if the study has figures for several clusters. */
function nameFleet({ sizing, metrics }: SizedStudy, size: number): string {
  const [, cluster, nodes] = /^clusters\.([^.]+)\.nodes\.([^.]+)(?:\.count)?$/.exec(sizing.setting) ?? [];
  if (nodes === undefined) return `${size} (${sizing.setting})`;
  const isOneOfSeveral = metrics.some(({ name, isDetail }) => isDetail && scopeOf(name) === cluster);
  return `${size} × ${isOneOfSeveral ? `${cluster}/` : ''}${nodes}`;
}

function explainAnswer(study: SizedStudy, answer: SizingAnswer): string[] {
  if (answer.isWithheld) return explainWithheld(answer);
  const { fleets, smallest } = answer;
  const chosen = fleets.find(({ size }) => size === smallest);
  const smaller = fleets.filter(({ size }) => size < (smallest ?? Infinity));
  const best = greatest(smaller.toReversed(), (fleet) => estimateOf(study, fleet)?.mean);
  const close = greatest(
    smaller.filter((fleet) => isClose(study, fleet)),
    (fleet) => estimateOf(study, fleet)!.mean,
  );
  const unmeasured = smaller.filter(({ meetsGoal }) => meetsGoal === null).map(({ size }) => size);
  const doubts = [
    ...(close === undefined
      ? []
      : [`A fleet of ${close.size} may suffice: it ${describeShare(study, close)}.`]),
    ...(unmeasured.length === 0 ? [] : [`There is no result for a fleet of ${unmeasured.join(' or ')}.`]),
  ];
  if (chosen !== undefined)
    return [
      describeChosen(study, answer, chosen),
      ...doubts,
      ...describeUntried(chosen, smaller.at(-1)),
      ...describeLargerMiss(study, fleets, chosen),
      ...describeWorstPart(study, fleets, chosen),
    ];
  if (best === undefined) return doubts;
  return [
    ...(best === close ? [] : [`The best, ${nameFleet(study, best.size)}, ${describeShare(study, best)}.`]),
    ...doubts,
    ...describeWorstPart(study, fleets, best),
    ...explainMiss(study.variants, fleets),
  ];
}

/** Returns true if the fleet missed the goal, but more seeds may show that it suffices. */
function isClose(study: SizedStudy, fleet: Fleet): boolean {
  if (fleet.meetsGoal !== false || fleet.isClear || listFlatteringWarnings(fleet).length > 0) return false;
  const lowest = meanOf(study, fleet, findWorstPart(study, fleet))!;
  return lowest >= study.sizing.goal - MAX_SHORTFALL;
}

function describeChosen(study: SizedStudy, { smallestClear, doubts }: SizingAnswer, chosen: Fleet): string {
  const share = `It ${describeShare(study, chosen)}`;
  if (chosen.isClear) return `${share}.`;
  const doubt = doubts.includes('few-requests') ? describeSample(chosen) : 'so it may still miss the goal';
  const safer = smallestClear === null ? '' : ` A fleet of ${smallestClear} clearly meets it.`;
  return `${share}, ${doubt}.${safer}`;
}

function describeSample({ requests, requestsNeeded }: Fleet): string {
  return `but had only ${formatFigure(requests)} of the ${formatFigure(requestsNeeded!)} requests needed to show the goal`;
}

function describeUntried({ size }: Fleet, below: Fleet | undefined): string[] {
  if (below === undefined) return size > 1 ? ['No smaller fleet was tried, so fewer may suffice.'] : [];
  if (below.size === size - 1) return [];
  return below.size === size - 2
    ? [`A fleet of ${size - 1} was not tried.`]
    : [`Fleets of ${below.size + 1} to ${size - 1} were not tried.`];
}

function describeLargerMiss(study: SizedStudy, fleets: readonly Fleet[], chosen: Fleet): string[] {
  const miss = fleets.findLast(({ size, meetsGoal }) => size > chosen.size && meetsGoal === false);
  if (miss === undefined) return [];
  return [
    `The larger fleet of ${miss.size} misses the goal: it ${describeShare(study, miss)}. Find out why before you rely on this answer.`,
  ];
}

/** Returns the lowest share of a group or a cluster, or the fleet's own metric if none is lower. */
function findWorstPart(study: SizedStudy, fleet: Fleet): string {
  const shares = [fleet.metric, ...listPartShares(study.metrics, fleet)];
  return least(shares, (name) => meanOf(study, fleet, name))!;
}

/** A total can be at or near the goal while a small group or cluster is far from it. */
function describeWorstPart(study: SizedStudy, fleets: readonly Fleet[], fleet: Fleet): string[] {
  const { goal } = study.sizing;
  const worst = findWorstPart(study, fleet);
  const share = meanOf(study, fleet, worst)!;
  if (worst === fleet.metric || share >= goal) return [];
  const isFlat = fleets.every((other) => !other.isInvalid && meanOf(study, other, worst) === share);
  return [
    `The requests of ${scopeOf(worst)} alone reach only ${formatShare(share, goal)} %${isFlat ? ', at every size' : ''}.`,
  ];
}

function meanOf({ variants }: SizedStudy, { variant }: Fleet, metric: string): number | undefined {
  return variants[variant].measures[metric]?.mean;
}

function estimateOf({ variants }: SizedStudy, { variant, metric }: Fleet): Estimate | null {
  return variants[variant].measures[metric];
}

function describeShare(study: SizedStudy, fleet: Fleet): string {
  const { mean, interval, count } = estimateOf(study, fleet)!;
  const format = (value: number): string => formatShare(value, study.sizing.goal);
  if (interval !== null)
    return `reaches ${format(mean)} % (95 % interval ${interval.map(format).join(' to ')})`;
  const seeds = ['with a single seed', 'in both seeds'][count - 1] ?? `in all ${count} seeds`;
  return `reaches ${format(mean)} % ${seeds}`;
}

/** Adds digits if rounding would move a share to the other side of the goal. */
function formatShare(value: number, goal: number): string {
  const decimals = [2, 3, 4, 5, 6].find((one) => Number(value.toFixed(one)) >= goal === value >= goal);
  return decimals === 2 ? formatFigure(value) : value.toFixed(decimals ?? 9);
}

function listRemarks(study: SizedStudy): string[] {
  const deciding = study.sizing.answers.flatMap(({ fleets, smallest, isWithheld }) =>
    fleets.filter(({ size }) => !isWithheld && size <= (smallest ?? Infinity)),
  );
  const unclear = deciding.filter((fleet) =>
    fleet.meetsGoal === false ? isClose(study, fleet) : !fleet.isClear,
  );
  const remedies = listRemedies(study.sizing, study.traces);
  const { metric } = study.sizing;
  const gloss = metric.endsWith(NET_SHARE)
    ? ', which leaves out requests that were cancelled before they were late'
    : '';
  const goal = `The goal (--goal) applies to the mean of “${metric.replace(/, %$/, '')}”${gloss}.`;
  // Narrower intervals are of no use until the doubts are removed.
  if (remedies.length > 0) return [...remedies, goal];
  const isBounded = unclear.some((fleet) => estimateOf(study, fleet)?.method === 'bounded');
  const remedy =
    study.traces === 'resampled'
      ? 'To narrow the intervals, replay a longer part of the trace.'
      : `To narrow the intervals, add seeds${isBounded ? ', or use --intervals t if no run can collapse' : ''}.`;
  return [goal, ...(unclear.length === 0 ? [] : [remedy])];
}
