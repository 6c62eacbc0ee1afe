/** Selects the messages of one sequence chart from a stream of trace lines, and finds their causal chain. */
import { explain, type Reason } from '../../../core/wording/reason.ts';
import type { EnvelopeLine } from '../../../sim/record/tracer.ts';
import { boundRows } from './bounds.ts';
import type { Sequence, SequencePlan, SequenceRow } from './sequence.ts';

/** A handled or dropped envelope. */
interface Step extends Pick<EnvelopeLine, 'event' | 'dropped' | 'timeUs' | 'kind' | 'from' | 'to'> {
  readonly sentEvent: number;
  readonly sentUs: number | null;
  readonly contents: readonly string[];
  /** The step whose handling sent this one. Null if a timer or a person sent it. */
  readonly parent: Step | null;
  readonly depth: number;
  /** Why an inference produced no answer. Null for any other step. */
  readonly failure: string | null;
}

/** Background messages are remembered for this many events, in case they cause a message of the chart. */
const RECENT_STEPS = 100_000;
/** Longer chains are cut, so that an endless exchange cannot fill the memory. */
const MAX_DEPTH = 200;
const MAX_STEPS = 100_000;
const DEVICES = new Set(['DISK', 'ACCELERATOR', 'KEYS', 'NETWORK', 'OBSERVER']);
/** Messages that spread documents to nodes that may already have them. */
const GOSSIP = new Set(['REPLICATE/governance', 'RESPONSE/lease']);

export class SequenceCollector {
  private readonly plan: SequencePlan;
  private recent = new Map<number, Step>();
  private older = new Map<number, Step>();
  /** The steps that concern the subject, and the handled ones among them by event. */
  private readonly own: Step[] = [];
  private readonly ownByEvent = new Map<number, Step>();
  private excess = 0;
  /** The step that produced the outcome. */
  private last: Step | null = null;

  constructor(plan: SequencePlan) {
    this.plan = plan;
  }

  /** Lines must arrive in the order of the trace. */
  take(line: EnvelopeLine): void {
    const { event, dropped, timeUs, kind, from, to, contents = [] } = line;
    const { topics, account, outcome } = this.plan;
    const sentEvent = line.sentEvent ?? line.cause;
    const cause = this.ownByEvent.get(sentEvent) ?? this.recent.get(sentEvent) ?? this.older.get(sentEvent);
    const parent = cause !== undefined && cause.depth < MAX_DEPTH ? cause : null;
    const sentUs = line.sentUs ?? parent?.timeUs ?? null;
    const depth = (parent?.depth ?? 0) + 1;
    const step: Step = {
      event,
      dropped,
      timeUs,
      kind,
      from,
      to,
      contents,
      sentEvent,
      sentUs,
      parent,
      depth,
      failure: failureOf(line),
    };
    if (event !== null) this.remember(event, step);
    const isOutcome =
      timeUs === outcome.timeUs && event !== null && (event === outcome.event || to === outcome.node);
    if (isOutcome) this.last = step;
    // A violation can also be detected when a timer makes a node send something.
    const isSentAtOutcome = sentEvent === outcome.event && sentUs === outcome.timeUs;
    const isOwn =
      line.topics?.some((one) => topics.includes(one)) ?? (account !== null && line.account === account);
    if (!isOwn && !isSentAtOutcome) return;
    if (isSentAtOutcome) this.last ??= step;
    if (this.own.length >= MAX_STEPS) this.excess++;
    else {
      this.own.push(step);
      if (event !== null) this.ownByEvent.set(event, step);
    }
  }

  finish(): Sequence {
    const { title, marks, outcome } = this.plan;
    const isBefore = ({ dropped, timeUs }: Step): boolean => dropped === null && timeUs <= outcome.timeUs;
    const last = this.last ?? this.own.findLast(isBefore) ?? null;
    const chain = this.chainTo(last);
    const steps = [...new Set([...this.own, ...chain])].filter(isShown);
    const news = dropKnownGossip(steps, chain);
    const rows = mergeRepeats(news.sort(bySending), chain);
    const lanes = new Set(rows.flatMap(({ from, to }) => [from, to]));
    for (const { timeUs, node: own, text, isFault } of marks) {
      const node = own ?? (last === null ? 'invariant check' : last.dropped === null ? last.to : last.from);
      if (own !== null && !lanes.has(node)) continue;
      const isCausal = timeUs === outcome.timeUs && (own === null || node === outcome.node);
      rows.push({ ...MARK, timeUs, from: node, label: text, isFault, isCausal });
    }
    const notes = [];
    if (news.length < steps.length)
      notes.push(
        `${steps.length - news.length} gossip messages that told their receiver nothing new are hidden.`,
      );
    if (outcome.event !== undefined && this.last === null)
      notes.push('No single message triggered this violation: a periodic check or a timer detected it.');
    // The sort is stable, so a mark follows the messages of the same time.
    const bounded = boundRows(
      rows.sort((left, right) => left.timeUs - right.timeUs),
      this.excess,
    );
    return { title, ...bounded, notes: [...notes, ...bounded.notes] };
  }

  private remember(event: number, step: Step): void {
    if (this.recent.size >= RECENT_STEPS) [this.older, this.recent] = [this.recent, new Map<number, Step>()];
    this.recent.set(event, step);
  }

  /**
   * Follows the causes back from a step. A trace does not say which step set a timer, so at a timer the chain continues
   * with the last earlier message of the chart that the same node received or sent in vain.
   */
  private chainTo(last: Step | null): Set<Step> {
    const chain = new Set<Step>();
    for (let step = last; step !== null && !chain.has(step) && chain.size < MAX_DEPTH;) {
      chain.add(step);
      step = step.parent ?? this.findBefore(step);
    }
    return chain;
  }

  private findBefore({ from, to, sentEvent, sentUs, timeUs }: Step): Step | null {
    const node = DEVICES.has(from) ? to : from;
    const isEarlier = (one: Step): boolean =>
      one.event === null
        ? one.from === node && one.sentEvent < sentEvent && one.timeUs <= (sentUs ?? timeUs)
        : one.to === node && one.event < sentEvent;
    return this.own.findLast(isEarlier) ?? null;
  }
}

const MARK = { to: null, detail: '', spanUs: null, dropped: null, count: 1 } as const;

/** Of the replies from a node's own devices, only the end of an inference is shown. */
function isShown({ from, to, kind }: Step): boolean {
  return !DEVICES.has(to) && (!DEVICES.has(from) || kind === 'DEVICE/inferred');
}

function failureOf({ kind, body }: EnvelopeLine): string | null {
  if (kind !== 'DEVICE/inferred') return null;
  const { answer, error } = body as { answer: unknown; error: Reason };
  return answer === null ? explain(error) : null;
}

function bySending(left: Step, right: Step): number {
  return (left.sentUs ?? left.timeUs) - (right.sentUs ?? right.timeUs) || left.sentEvent - right.sentEvent;
}

/** Removes the gossip whose documents had all reached the receiver before. */
function dropKnownGossip(steps: readonly Step[], chain: ReadonlySet<Step>): Step[] {
  const known = new Set<string>();
  return steps
    .toSorted((left, right) => left.timeUs - right.timeUs)
    .filter((step) => {
      const { kind, from, to, contents, dropped } = step;
      const isNews = contents.some((one) => !known.has(`${to} ${one}`));
      for (const one of contents) known.add(`${from} ${one}`).add(`${dropped === null ? to : from} ${one}`);
      return !GOSSIP.has(kind) || isNews || chain.has(step);
    });
}

/** Converts steps to rows. Keep-alives, pieces and retransmissions are counted in the row of the first one. */
function mergeRepeats(steps: readonly Step[], chain: ReadonlySet<Step>): SequenceRow[] {
  const rows: SequenceRow[] = [];
  const firsts = new Map<string, number>();
  for (const step of steps) {
    const { kind, from, to, dropped, contents, sentUs, timeUs, failure } = step;
    const detail = failure ?? summarize(contents);
    const isCausal = chain.has(step);
    const key = JSON.stringify([kind, from, to, dropped, detail]);
    const first = firsts.get(key);
    const isRepeatable = dropped !== null || kind === 'RESPONSE/working' || kind === 'RESPONSE/piece';
    if (first !== undefined && isRepeatable && !isCausal) {
      rows[first] = { ...rows[first], count: rows[first].count + 1 };
      continue;
    }
    firsts.set(key, rows.length);
    const spanUs = sentUs === null ? null : timeUs - sentUs;
    const shared = { detail, spanUs, dropped, count: 1, isCausal, isFault: failure !== null };
    const label = failure === null ? 'the model finishes' : 'the job fails';
    if (DEVICES.has(from)) rows.push({ ...shared, timeUs, from: to, to: null, label });
    else rows.push({ ...shared, timeUs: sentUs ?? timeUs, from, to, label: kind });
  }
  return rows;
}

/** Joins documents that differ only in their author, e.g. `prevote of operators 1, 2, 5`. */
function summarize(contents: readonly string[]): string {
  const groups = new Map<string, string[][]>();
  for (const text of contents) {
    const parts = /^(.*?operator) (\d+)(.*)$/s.exec(text)?.slice(1) ?? [text];
    const key = `${parts[0]}\n${parts[2]}`;
    groups.set(key, [...(groups.get(key) ?? []), parts]);
  }
  const textOf = (group: string[][]): string => {
    const [before, number, after] = group[0];
    if (number === undefined) return before;
    const numbers = group.map((parts) => Number(parts[1])).sort((left, right) => left - right);
    return `${before}${group.length > 1 ? 's' : ''} ${numbers.join(', ')}${after}`;
  };
  return [...groups.values()].map(textOf).join('; ');
}
