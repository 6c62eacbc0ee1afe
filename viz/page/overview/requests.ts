import { counted } from '../../../formats/quantity-text.ts';
import { findDebtRefusals, type FailureGroup } from '../../data/failures.ts';
import { formatSpan } from '../../words/clock.ts';
import { labelOf, reasonOf } from '../../words/outcomes.ts';
import { MINOR_SHARE } from '../../words/ranking.ts';
import { shortNodeName } from '../../words/sentences.ts';
import type { ShownFault } from '../store.ts';
import type { Evidence } from './evidence.ts';
import { nameFault } from './faults.ts';
import { clusterLink, listOf, say, timeLink, type Link, type Phrase, type Topic } from '../sentence.ts';

/** Requests that end this soon after a fault still count as failing during it. */
const RECOVERY_US = 10_000_000;
/** A fault is named if the failure rate during it is at least this many times the rate at other times. */
const MIN_RATE_RATIO = 3;

/** The overview always mentions failures if at least this share of all requests failed. */
const NOTABLE_SHARE = 0.05;

const GUARANTEES = ['one-outcome', 'deadlines-kept', 'regions-honoured'];

/** Describes how many inference requests were answered, and the most common failure. */
export function requestsTopic(evidence: Evidence): Topic | null {
  const { header, summary, failures, faults } = evidence;
  const { total, answered, failed, open } = countRequests(evidence);
  if (total === 0) return null;
  const share = Math.floor((1_000 * answered) / total) / 10;
  const count = { text: counted(total, open === 0 ? 'request' : 'finished request'), view: 'requests' };
  const { p50 = null, p95 = null } = summary?.latencyMs ?? {};
  const latency =
    p50 === null || p95 === null
      ? ''
      : `, with a median latency of ${formatSpan(p50 * 1_000)} (p95 ${formatSpan(p95 * 1_000)})${summary?.warmUpUs ? ' after the warm-up' : ''}`;
  const rest = open === 0 ? [] : say` Another ${open} ${open === 1 ? 'was' : 'were'} still open at the end.`;
  const what =
    answered === total
      ? say`All ${count} were answered${latency}.${rest}`
      : say`Of ${count}, ${answered} were answered (${String(share)} %)${latency}.${rest}`;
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
    brief: say`Of ${count}, ${failed} failed (${String(Math.ceil((1_000 * failed) / total) / 10)} %).`,
    opening: { view: isAboutLoad ? 'requests' : 'map' },
  };
}

/** Returns true if a notable share of all requests failed, apart from the `reported` failures. */
export function hasNotableFailures(evidence: Evidence, reported: number): boolean {
  const { total, failed } = countRequests(evidence);
  return total > 0 && (failed - reported) / total >= NOTABLE_SHARE;
}

/** `total` leaves out the requests that are still open. */
function countRequests({
  summary,
  frames,
  failures,
}: Evidence): Record<'total' | 'answered' | 'failed' | 'open', number> {
  const ok = frames.reduce((sum, { outcomes }) => sum + (outcomes['OK'] ?? 0), 0);
  const failed = failures.requests.reduce((sum, { count }) => sum + count, 0);
  // The dashboard shows the whole run, but the summary leaves out a warm-up.
  const whole = summary?.warmUpUs === undefined ? summary?.requests : undefined;
  if (whole === undefined)
    return {
      total: ok + failed,
      answered: ok,
      failed,
      open: summary === null ? 0 : (frames.at(-1)?.open ?? 0),
    };
  const { total, ok: answered, open = 0 } = whole;
  return { total: total - open, answered, failed, open };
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
  /** The failures with the same error code during the fault, and in the whole run. */
  readonly during: number;
  readonly total: number;
}

/** Finds the fault during which most failures with an error code happened, if they were much rarer at other times. */
function findCause({ frames, faults, endUs }: Evidence, outcome: string): Cause | null {
  const countIn = (fromUs: number, untilUs: number): number =>
    frames.reduce(
      (sum, { timeUs, outcomes }) =>
        sum + (timeUs > fromUs && timeUs <= untilUs ? (outcomes[outcome] ?? 0) : 0),
      0,
    );
  const total = countIn(-1, endUs);
  const causes = faults.flatMap((fault) => {
    const untilUs = Math.min((fault.untilUs ?? endUs) + RECOVERY_US, endUs);
    const during = countIn(fault.atUs, untilUs);
    const spanUs = untilUs - fault.atUs;
    const isMarked = during > 0 && during * (endUs - spanUs) >= MIN_RATE_RATIO * (total - during) * spanUs;
    return isMarked ? [{ fault, during, total }] : [];
  });
  return causes.sort((left, right) => right.during - left.during)[0] ?? null;
}

function describeCause(
  { header }: Evidence,
  { outcome, models }: FailureGroup,
  { fault, during, total }: Cause,
): Phrase {
  const which =
    during === total
      ? say`${total === 1 ? 'It' : 'They all'}`
      : say`Of the ${total} “${labelOf(outcome)}” failures, ${during}`;
  const hosts = header.nodes.filter((node) => node.models.includes(models[0]));
  const homes = [...new Set(hosts.map(({ cluster }) => cluster))];
  const isScarce = models.length === 1 && homes.length > 0 && homes.length < header.clusters.length;
  const model = isScarce
    ? say`; the requested model, ${shortNodeName(models[0])}, was installed only in ${listOf(homes.map((name) => clusterLink(header, name)))}`
    : [];
  return say`${which} happened during or just after ${nameFault(header, fault)}${model}.`;
}
