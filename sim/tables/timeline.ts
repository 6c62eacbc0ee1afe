import type { RequestTrace } from '../record/frame.ts';
import { nameRequest } from '../base/names.ts';
import type { RunRecord } from './record.ts';

/** An event in the Trace Event Format, which Perfetto and Chrome read. Requests overlap, so they use async `b` and `e` pairs. */
interface TraceEvent {
  readonly ph: 'b' | 'e' | 'M';
  readonly name: string;
  readonly cat?: string;
  /** A local id belongs to its process. Perfetto treats a plain `id` as global, and would show all clusters in one group. */
  readonly id2?: { readonly local: string };
  /** One process per cluster, plus one for faults. */
  readonly pid: number;
  /** Equal to `pid`, because some viewers treat thread 0 as idle. */
  readonly tid: number;
  /** Timestamp in µs. */
  readonly ts?: number;
  readonly args?: object;
}

/** A timeline file has this start, the lines of each batch, and an end. One event per line lets text editors open it. */
export const TIMELINE_START = '{"displayTimeUnit":"ms","traceEvents":[\n';

export function timelineOfBatch({ requests, traces }: RunRecord): string {
  const events = requests.flatMap((one) => eventsOf(traces.get(nameRequest(one))!, one.cluster + 2));
  return events.map((one) => `${JSON.stringify(one)},\n`).join('');
}

export function timelineEnd({ world, summary }: RunRecord): string {
  const { clusters } = world.scenario;
  const events: TraceEvent[] = ['faults', ...clusters.map(({ name }) => name)].map((name, pid) => ({
    ph: 'M',
    name: 'process_name',
    pid: pid + 1,
    tid: pid + 1,
    args: { name },
  }));
  summary.faults.forEach(({ label, beganUs, endedUs, affected }, i) => {
    if (beganUs === null) return;
    events.push(...span(label, 'fault', `f${i + 1}`, 1, beganUs, endedUs ?? world.nowUs, { affected }));
  });
  return `${events.map((one) => JSON.stringify(one)).join(',\n')}\n]}\n`;
}

function eventsOf({ steps, ...trace }: RequestTrace, pid: number): TraceEvent[] {
  const { id, askedUs, endedUs, model, outcome } = trace;
  const [begin, end] = span(`${model} ${outcome}`, 'request', id, pid, askedUs, endedUs, trace);
  const asked = steps.flatMap(({ what, about, timeUs, stage }, i) => {
    if (what !== 'asked') return [];
    // Clip each span to the time at which the user received the outcome.
    const untilUs = Math.min(steps[i + 1]?.timeUs ?? endedUs, endedUs);
    return timeUs > untilUs ? [] : span(about ?? 'itself', 'request', id, pid, timeUs, untilUs, { stage });
  });
  return [begin, ...asked, end];
}

function span(
  name: string,
  cat: string,
  id: string,
  pid: number,
  fromUs: number,
  untilUs: number,
  args: object,
): [TraceEvent, TraceEvent] {
  const common = { name, cat, id2: { local: id }, pid, tid: pid };
  return [
    { ph: 'b', ...common, ts: fromUs, args },
    { ph: 'e', ...common, ts: untilUs },
  ];
}
