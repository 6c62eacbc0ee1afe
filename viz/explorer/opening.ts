/** The sentences with which the explorer opens. */
import { groups } from 'd3-array';
import type { Opening } from '../figures/aggregate-summary.ts';
import { counted } from '../figures/chart.ts';
import { rank, type Finding } from '../words/ranking.ts';
import { describeShortfall, findShortfall } from '../words/shortfalls.ts';
import { describeDecision } from './decision.ts';
import { INVALID_RUNS } from './comparability.ts';
import { describeChoice, describeEvents, describeRange } from './findings.ts';
import { hasInvalidRun, type ExploredRun, type PairedRuns, type Plan, type Scan } from './plan.ts';

const MAX_EVENTS = 4;

/** `scan` is given until a slider moves, so that the opening says what its range holds. */
export function summarizeChoice(plan: Plan, runs: PairedRuns, scan?: Scan): Opening<string> {
  const findings = describeShortfalls(runs.chosen);
  if (hasInvalidRun([...runs.baseline, ...runs.chosen]))
    return { what: [...rank(findings).map(({ text }) => text), INVALID_RUNS], why: [], also: [], checks: [] };
  const decision = describeDecision(runs);
  const events = describeEvents(plan, runs).slice(0, MAX_EVENTS);
  if (events.length > 0) findings.push({ matter: 'loss', text: events.join(' ') });
  if (decision !== null) findings.push({ matter: 'decision', text: decision.what.join(' ') });
  const [ofRange] = scan === undefined ? [] : describeRange(plan, scan);
  const [ofChoice] = describeChoice(plan, runs);
  if (ofRange !== undefined) {
    const matter = ofRange.position === undefined ? 'money' : 'loss';
    findings.push({ matter, text: `${scan!.control.label}: ${ofRange.text}` });
  } else if (ofChoice !== undefined && ofChoice !== events[0])
    findings.push({ matter: 'money', text: ofChoice });
  const [first, ...others] = rank(findings);
  return {
    what: [first?.text ?? 'No proposal came to a vote.'],
    why: first?.matter === 'decision' ? decision!.why : [],
    also: others.map(({ text }) => text),
    checks: [],
  };
}

function describeShortfalls(runs: readonly ExploredRun[]): Finding[] {
  const shortfalls = runs.flatMap((run) => findShortfall(run) ?? []);
  return groups(shortfalls, ({ predicate }) => predicate).map(([, own]) => ({
    ...own[0],
    text: describeShortfall(`${own.length} of ${counted(runs.length, 'run')}`, own[0]),
  }));
}
