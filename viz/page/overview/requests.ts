import { findDebtRefusals, type FailureGroup } from '../../data/failures.ts';
import { greatest } from 'd3';
import { counted, formatFigure, formatLatency, formatPercent } from '../../../formats/quantity-text.ts';
import { measureServing } from '../../../sim/record/serving-measurements.ts';
import { labelOf, reasonOf } from '../../words/outcomes.ts';
import { MINOR_SHARE } from '../../words/ranking.ts';
import { shortNodeName } from '../../words/sentences.ts';
import type { ShownFault } from '../store.ts';
import type { Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { clusterLink, listOf, say, timeLink, type Link, type Phrase, type Topic } from '../sentence.ts';

/** A fault can also affect requests that were sent this long before it began, or after it ended. */
const NEAR_US = 10_000_000;
/** A fault is named if the failure rate during it is at least this many times the rate at other times. */
const MIN_RATE_RATIO = 3;

/** The overview always mentions failures or a missed objective if they affect at least this share of the requests. */
const NOTABLE_SHARE = 0.05;

const GUARANTEES = ['one-outcome', 'deadlines-kept', 'regions-honoured'];

/** Describes the inference requests. The latency objective comes first if it is missed more often than requests fail. */
export function requestsTopic(evidence: Evidence): Topic | null {
  const topic = describeAnswers(evidence);
  const percent = findPercentWithinObjective(evidence);
  if (topic === null || percent === null) return topic;
  const { total, failed } = countRequests(evidence);
  const isMissed = 1 - percent / 100 - failed / total >= MINOR_SHARE;
  const objective = say`${formatFigure(percent)} % of the requests met the latency objective.`;
  if (!isMissed) return { ...topic, what: say`${topic.what} ${objective}` };
  return {
    ...topic,
    matter: 'service',
    what: say`${objective} ${topic.what}`,
    brief: topic.brief === undefined ? objective : say`${objective} ${topic.brief}`,
  };
}

/** Returns the terminal's figure, or null if no request had an objective. */
function findPercentWithinObjective({ summary }: Evidence): number | null {
  const figures = summary?.serving === undefined ? [] : measureServing(summary.serving.total);
  return figures.find(({ metric }) => metric.name === 'within objective, %')?.value ?? null;
}

/** Describes how many requests were answered, and the most common failure. */
function describeAnswers(evidence: Evidence): Topic | null {
  const { header, summary, failures, faults } = evidence;
  const { total, answered, failed, open } = countRequests(evidence);
  if (total === 0) return null;
  const link = { text: counted(total, open === 0 ? 'request' : 'finished request'), view: 'requests' };
  const count = say`${link}${summary?.warmUpUs ? ' after the warm-up' : ''}`;
  const { p50 = null, p95 = null } = summary?.latencyMs ?? {};
  const latency =
    p50 === null || p95 === null
      ? ''
      : `, with a median latency of ${formatLatency(p50)} s (p95 ${formatLatency(p95)} s)`;
  const rest = open === 0 ? [] : say` Another ${open} ${open === 1 ? 'was' : 'were'} still open at the end.`;
  const what =
    answered === total
      ? say`All ${count} were answered${latency}.${rest}`
      : say`Of ${count}, ${answered} were answered (${formatPercent(answered, total)})${latency}.${rest}`;
  const [group] = failures.requests;
  if (group === undefined) {
    const abroad = summary?.requests?.servedBy?.['federation'] ?? 0;
    const why =
      abroad === 0
        ? []
        : [
            say`Of ${open === 0 ? 'these' : 'the answers'}, ${abroad} ${abroad === 1 ? 'was' : 'were'} served outside the user’s home cluster.`,
          ];
    return {
      matter: 'latency',
      guarantees: GUARANTEES,
      what,
      why,
      opening: { view: header.clusters.length === 1 && faults.length === 0 ? 'requests' : 'map' },
    };
  }
  const cause = findCause(evidence, group.outcome);
  const why = [
    describeFailures(evidence, group, failed),
    ...(cause === null ? [] : [describeCause(evidence, group, cause)]),
  ];
  // Refusals for debt have their own topic.
  const refused = findDebtRefusals(failures)?.count ?? 0;
  const isAboutLoad =
    ['OVERLOADED', 'DEADLINE_EXCEEDED'].includes(group.outcome) && cause?.fault.sides === undefined;
  return {
    matter: cause !== null || (failed - refused) / total >= MINOR_SHARE ? 'service' : 'latency',
    guarantees: GUARANTEES,
    what,
    why,
    brief: say`Of ${count}, ${failed} failed (${formatPercent(failed, total)}).`,
    opening: { view: isAboutLoad ? 'requests' : 'map' },
  };
}

/** Returns true if a notable share of all requests missed the objective, or failed apart from the `reported` failures. */
export function hasNotableFailures(evidence: Evidence, reported: number): boolean {
  const { total, failed } = countRequests(evidence);
  const missed = 1 - (findPercentWithinObjective(evidence) ?? 100) / 100;
  return total > 0 && Math.max(failed / total, missed) - reported / total >= NOTABLE_SHARE;
}

/** `total` leaves out the requests that are still open. */
function countRequests({
  summary,
  frames,
  failures,
}: Evidence): Record<'total' | 'answered' | 'failed' | 'open', number> {
  const ok = frames.reduce((sum, { outcomes }) => sum + (outcomes['OK'] ?? 0), 0);
  const failed = failures.requests.reduce((sum, { count }) => sum + count, 0);
  if (summary === null) return { total: ok + failed, answered: ok, failed, open: 0 };
  const { total, ok: answered, open = 0 } = summary.requests;
  return { total: total - open, answered, failed: total - open - answered, open };
}

export function exampleLink({ example, firstUs }: FailureGroup, kind = 'request'): Link {
  return { text: example, view: 'map', atUs: firstUs, subject: { kind, name: example } };
}

function describeFailures({ header }: Evidence, group: FailureGroup, failed: number): Phrase {
  const { outcome, reason, count, clusters, firstUs, lastUs } = group;
  const label = { text: labelOf(outcome), view: 'requests', options: { outcome } };
  const share =
    count < failed
      ? say`Of the ${failed} failures, ${count} were`
      : count === 1
        ? say`The only failure was`
        : say`All ${count} failures were`;
  const isEverywhere = clusters.length === header.clusters.length;
  const users = isEverywhere
    ? []
    : say`, for users in ${listOf(clusters.map((name) => clusterLink(header, name)))}`;
  const when =
    count === 1 ? say`at ${timeLink(firstUs)}` : say`between ${timeLink(firstUs)} and ${timeLink(lastUs)}`;
  const because = reason === '' ? reasonOf(outcome) : `the last candidate was rejected with “${reason}”`;
  return say`${share} “${label}” ${when}${users}: ${because} (e.g. ${exampleLink(group)}).`;
}

interface Cause {
  readonly fault: ShownFault;
  /** The failures with the same error code that were sent during the fault, near it, and in the whole run. */
  readonly during: number;
  readonly near: number;
  readonly total: number;
}

/** Finds the fault around which most failures with an error code were sent, if they were much rarer at other times. */
function findCause({ failures, faults, endUs }: Evidence, outcome: string): Cause | null {
  const sentUs = failures.requests.flatMap((group) => (group.outcome === outcome ? group.sentUs : []));
  const countIn = (fromUs: number, untilUs: number): number =>
    sentUs.filter((timeUs) => timeUs >= fromUs && timeUs < untilUs).length;
  const total = sentUs.length;
  const causes = faults.flatMap((fault) => {
    const fromUs = Math.max(0, fault.atUs - NEAR_US);
    const untilUs = Math.min((fault.untilUs ?? endUs) + NEAR_US, endUs);
    const around = countIn(fromUs, untilUs);
    const during = countIn(fault.atUs, fault.untilUs ?? endUs);
    const spanUs = untilUs - fromUs;
    const isMarked = around > 0 && around * (endUs - spanUs) >= MIN_RATE_RATIO * (total - around) * spanUs;
    return isMarked ? [{ fault, during, near: around - during, total }] : [];
  });
  return greatest(causes, ({ during, near }) => during + near) ?? null;
}

function describeCause(
  { header }: Evidence,
  { outcome, models }: FailureGroup,
  { fault, during, near, total }: Cause,
): Phrase {
  const first = during || near;
  const which =
    first === total
      ? say`${total === 1 ? 'It was' : 'They were all'}`
      : say`Of the ${total} “${labelOf(outcome)}” failures, ${first} ${first === 1 ? 'was' : 'were'}`;
  const when = during === 0 ? 'just before or after' : 'during';
  const others = during === 0 || near === 0 ? [] : say`, and ${near} just before or after it`;
  const hosts = header.nodes.filter((node) => node.models.includes(models[0]));
  const homes = [...new Set(hosts.map(({ cluster }) => cluster))];
  const isScarce = models.length === 1 && homes.length > 0 && homes.length < header.clusters.length;
  const model = isScarce
    ? say`; the requested model, ${shortNodeName(models[0])}, was installed only in ${listOf(homes.map((name) => clusterLink(header, name)))}`
    : [];
  return say`${which} sent ${when} ${nameFault(header, fault)}${others}${model}.`;
}
