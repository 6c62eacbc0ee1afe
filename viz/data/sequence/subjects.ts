/** Finds the subjects of sequence charts in a run, with their times and outcomes. */
import type { Fact } from '../../../sim/record/frame.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { labelOfPodFailure } from '../../words/outcomes.ts';
import { describeViolation } from '../../words/violations.ts';
import { readFacts } from '../facts-file.ts';
import { labelOfRequest } from '../failures.ts';
import type { RunView } from '../run-view.ts';
import { NotFound, ViewError } from '../view.ts';
import type { Mark, SequencePlan, SequenceSubject } from './sequence.ts';

/** A chart starts this long before its subject, whose recorded time may be rounded to the next second. */
const LEAD_US = 2_000_000;
/** A chart ends this long after the outcome, to show late replies. */
const TAIL_US = 5_000_000;
/** How far a chart looks back from a violation that names no request. */
const HISTORY_US = 30_000_000;

type Draft = Omit<SequencePlan, 'marks'> & { readonly marks?: readonly Mark[] };
type Planner = (run: RunView, name: string, facts: readonly Fact[]) => Promise<Draft | null>;

const PLANNERS: Readonly<Record<string, Planner>> = {
  request: planRequest,
  'pod-request': planPodRequest,
  deletion: planDeletion,
  proposal: planVote,
  violation: planViolation,
};

/** Lists a run's violations, votes and deletions. Requests are too many to list. */
export async function listSequenceSubjects(run: RunView): Promise<SequenceSubject[]> {
  const deleted = (await run.podTraces()).filter(({ what }) => what === 'delete').map(({ pod }) => pod);
  const { proposals } = await run.decisions();
  return [
    ...violationsOf(run).map(({ invariant }, i) => ({
      of: `violation:${i + 1}`,
      title: `Violation ${i + 1}: ${invariant}`,
    })),
    ...proposals.map(({ id, title }) => ({ of: `proposal:${id}`, title: `Vote on “${title}”` })),
    ...[...new Set(deleted)].map((pod) => ({ of: `deletion:${pod}`, title: `Deletion of pod ${pod}` })),
  ];
}

/** @throws ViewError if the subject is malformed, or NotFound if the run does not have it */
export async function planSequence(run: RunView, of: string): Promise<SequencePlan> {
  const [, kind = '', name = ''] = /^([^:]+):(.+)$/.exec(of) ?? [];
  if (!Object.hasOwn(PLANNERS, kind))
    throw new ViewError(`of: expected KIND:NAME, where KIND is one of ${Object.keys(PLANNERS).join(', ')}`);
  const facts = await readFacts(run);
  const draft = await PLANNERS[kind](run, name, facts);
  if (draft === null) throw new NotFound(`This run has no ${kind.replace('-', ' ')} ${name}.`);
  const outages = facts
    .filter(({ sort, what, timeUs }) => sort === 'node' && isOutage(what, timeUs))
    .filter(({ timeUs }) => timeUs >= draft.fromUs && timeUs <= draft.untilUs)
    .map((fact) => markOf(fact, fact.what === 'down' ? 'goes down' : 'is up again', fact.what === 'down'));
  return { ...draft, marks: [...(draft.marks ?? []), ...outages] };
}

/** Every node reports `ready` in the first second of a run. */
function isOutage(what: string, timeUs: number): boolean {
  return what === 'down' || (what === 'ready' && timeUs > 1_000_000);
}

async function planRequest(run: RunView, id: string): Promise<Draft | null> {
  const trace = await run.trace(id);
  if (trace === null) return null;
  return {
    title: `Request ${id} for ${trace.model}: ${labelOfRequest(trace)}`,
    topics: [`request:${id}`],
    account: `request ${id}`,
    fromUs: trace.askedUs,
    untilUs: trace.endedUs + TAIL_US,
    outcome: { timeUs: trace.endedUs },
  };
}

async function planPodRequest(run: RunView, id: string): Promise<Draft | null> {
  const trace = (await run.podTraces()).find((one) => one.id === id);
  if (trace === undefined) return null;
  return {
    title: `Request ${id} to pod ${trace.pod}: ${labelOfPodFailure(trace.outcome, trace.reason?.code)}`,
    topics: [`pod-request:${id}`],
    account: `pod ${trace.pod}`,
    fromUs: trace.askedUs,
    untilUs: trace.endedUs + TAIL_US,
    outcome: { timeUs: trace.endedUs },
  };
}

async function planDeletion(run: RunView, pod: string, facts: readonly Fact[]): Promise<Draft | null> {
  const asked = (await run.podTraces()).filter((one) => one.pod === pod && one.what === 'delete');
  if (asked.length === 0) return null;
  const fromUs = asked.reduce((least, { askedUs }) => Math.min(least, askedUs), Infinity);
  const own = facts.filter(
    ({ sort, subject, timeUs }) => sort === 'pod' && subject === pod && timeUs >= fromUs,
  );
  const certified = own.find(({ what }) => what === 'pod-deleted');
  const erased = own.filter(({ what }) => what === 'pod-gone');
  return {
    title: `Deletion of pod ${pod}: ${certified === undefined ? 'not certified' : 'certified'}`,
    topics: [`deletion:${pod}`],
    account: `pod ${pod}`,
    fromUs,
    untilUs: certified === undefined ? run.endUs : certified.timeUs + TAIL_US,
    outcome:
      certified === undefined ? { timeUs: run.endUs } : { timeUs: certified.timeUs, node: certified.node },
    marks: [
      ...erased.map((fact) => markOf(fact, 'erases its replica')),
      ...(certified === undefined ? [] : [markOf(certified, 'certifies the deletion')]),
    ],
  };
}

async function planVote(run: RunView, id: string, facts: readonly Fact[]): Promise<Draft | null> {
  const proposal = (await run.decisions()).proposals.find((one) => one.id === id);
  if (proposal === undefined) return null;
  const { title, entries, proposedUs, droppedUs } = proposal;
  // Proposals can share a title, so the facts are matched by time as well.
  const firsts = entries.flatMap(({ atUs, height, outcome }) => {
    const fact = facts.find(
      ({ what, subject, reason, timeUs }) =>
        what === 'decided' && subject === title && reason?.args[0] === height && timeUs > atUs - LEAD_US,
    );
    return fact === undefined ? [] : [markOf(fact, `is the first to record decision ${height}: ${outcome}`)];
  });
  const last = firsts.at(-1);
  const endUs = entries.at(-1)?.atUs ?? droppedUs ?? run.endUs;
  return {
    title: `Vote on “${title}”: ${entries.at(-1)?.outcome ?? 'not decided'}`,
    topics: [`proposal:${id}`],
    account: null,
    fromUs: proposedUs - LEAD_US,
    untilUs: endUs + TAIL_US,
    outcome: last === undefined ? { timeUs: endUs } : { timeUs: last.timeUs, node: last.node! },
    marks: firsts,
  };
}

async function planViolation(run: RunView, number: string): Promise<Draft | null> {
  const violation = /^\d+$/.test(number) ? violationsOf(run)[Number(number) - 1] : undefined;
  if (violation === undefined) return null;
  const { invariant, what, atUs, event, request } = violation;
  const words = new Set(what.split(/[\s,;:()'"]+/).map((word) => word.replace(/\.$/, '')));
  const trace = await run.trace(request ?? [...words].find((word) => /^r\d+$/.test(word)) ?? '');
  const pods = (run.header.pods ?? []).filter(({ name }) => words.has(name));
  return {
    title: `Violation of ${invariant}: ${describeViolation(what)}`,
    topics: [...(trace === null ? [] : [`request:${trace.id}`]), ...pods.map(({ name }) => `pod:${name}`)],
    account: trace === null ? null : `request ${trace.id}`,
    fromUs: trace?.askedUs ?? atUs - HISTORY_US,
    untilUs: Math.max(atUs, trace?.endedUs ?? 0),
    outcome: { timeUs: atUs, event },
    marks: [{ timeUs: atUs, node: null, text: `violation of ${invariant}`, isFault: true }],
  };
}

function violationsOf({ summary }: RunView): Summary['breaches'] {
  return (summary as Partial<Summary> | null)?.breaches ?? [];
}

function markOf({ timeUs, node }: Fact, text: string, isFault = false): Mark {
  return { timeUs, node, text, isFault };
}
