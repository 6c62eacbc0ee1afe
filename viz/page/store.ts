import type { Decisions } from '../../sim/record/decisions.ts';
import type {
  Frame,
  FrameHeader,
  MemberChange,
  PlannedFault,
  RequestTrace,
  Standings,
} from '../../sim/record/frame.ts';
import type { Summary } from '../../sim/record/summary.ts';
import type { Failures } from '../data/failures.ts';
import { thinFrames } from '../data/frame-merge.ts';
import type { Money } from '../data/money.ts';
import type { EventKind, RunEvent } from '../data/run-events.ts';
import { findChanges, modelsOfNode } from '../data/standings.ts';
import { isPodSeries, PLACES, podSeriesOf } from '../words/outcomes.ts';
import { labelOfCluster, shortNodeName } from '../words/sentences.ts';
import type { Clock } from './clock.ts';
import type { Target } from './sentence.ts';
import { namePartition } from './partitions.ts';
import type { RunData, Source } from './source/source.ts';
import type { TimeWindow } from './time-window.ts';

/** The fields of summary.json that the dashboard uses. */
export interface RunSummary
  extends
    Partial<Money>,
    Partial<
      Pick<
        Summary,
        | 'invariants'
        | 'breaches'
        | 'warnings'
        | 'typedWarnings'
        | 'beyondModel'
        | 'malice'
        | 'refused'
        | 'serving'
        | 'agents'
        | 'debts'
        | 'fast'
        | 'pieceUs'
        | 'warmUpUs'
      >
    > {
  readonly verdict: string;
  readonly reasons?: readonly string[];
  readonly digest: string;
  readonly version?: string;
  readonly requests: {
    readonly total: number;
    readonly ok: number;
    readonly open?: number;
    readonly errors: Readonly<Record<string, number>>;
    readonly servedBy: Readonly<Record<string, number>>;
  };
  readonly latencyMs?: Readonly<Record<'p50' | 'p95', number | null>>;
  readonly pods?: { readonly total: number; readonly ended: Readonly<Record<string, number>> };
  /** The actual start and end of each fault in the header. Absent in older runs. */
  readonly faults?: readonly { readonly beganUs?: number | null; readonly endedUs?: number | null }[];
}

/** An injected fault. `number` is its position among the planned faults, starting at 1. */
export interface ShownFault extends PlannedFault {
  readonly number: number;
}

/** A run event or a membership change. */
export type TimelineEvent = Omit<RunEvent, 'kind'> & { readonly kind: EventKind | MemberChange['what'] };

/** Something that the inspector can show, e.g. a node or a pod. inspector/subjects.ts lists the kinds. */
export interface Subject {
  readonly kind: string;
  readonly name: string;
}

/**
 * The part of the store that changed. `position` fires on every seek, but `moment` only if the visible state changes.
 * `request-trace` fires when the selected request's trace is loaded or cleared.
 */
export type StoreChange =
  | 'frames'
  | 'position'
  | 'moment'
  | 'window'
  | 'axes'
  | 'playback'
  | 'selection'
  | 'request-trace'
  | 'requests'
  | 'view'
  | 'options';

/** Above this limit, older frames are merged in pairs. */
const MAX_FRAMES = 7_200;

/**
 * One dashboard's run, open view and selection. The playback position is in `clock`, which dashboards can share.
 * Change notifications are batched per animation frame.
 */
export class Store {
  readonly source: Source;
  readonly clock: Clock;
  /** Makes element ids unique if the page has several dashboards. */
  readonly idPrefix: string;
  /** The most recent result of `loadDecisions`. */
  decisions: Decisions | null = null;
  /** The failed requests by reason, and the view and time that the run is about. Live data has neither. */
  failures: Failures | null = null;
  opening: Target = {};
  readonly header: FrameHeader;
  readonly summary: RunSummary | null;
  /** Faults with their actual times. A fault that an event triggers has no planned time. */
  readonly faults: readonly ShownFault[];
  /** A recorded run's events, in time order. */
  readonly events: readonly RunEvent[];
  private readonly trustEvents: readonly RunEvent[];
  /** Times are relative to the start of the run or live federation. */
  readonly startUs = 0;
  private held: Frame[] = [];
  /** The frames in which a live federation's models or trust levels changed, and the events that they imply. */
  private changedFrames: Frame[] = [];
  private liveEvents: RunEvent[] = [];
  /** The number of completed requests in all frames. */
  private ended = 0;
  /** Cumulative counts per frame for each series: serving locations, error codes and pod request outcomes. */
  sums = new Map<string, number[]>();
  /** Cumulative submitted requests per frame. It never decreases, even if a crash loses open requests. */
  totals: number[] = [];
  /** The id of the open view. Empty selects the first available view. */
  view = '';
  /** View options that are stored in the URL, e.g. `outcome` → `OVERLOADED`. */
  options: Readonly<Record<string, string>> = {};
  selection: Subject | null = null;
  /** The selected request's trace, once loaded. */
  trace: RequestTrace | null = null;
  /** The stack of earlier selections, for the Back button. */
  private readonly openBefore: Subject[] = [];
  private readonly listeners = new Set<(changed: ReadonlySet<StoreChange>) => void>();
  private changed = new Set<StoreChange>();
  private shownMoment = '';

  constructor(source: Source, { header, summary, frames, events }: RunData, clock: Clock, idPrefix: string) {
    this.source = source;
    this.clock = clock;
    this.idPrefix = idPrefix;
    this.header = header;
    this.summary = summary;
    this.events = events;
    this.trustEvents = events.filter(({ kind }) => kind === 'trust');
    this.faults = injectedFaults(header, summary);
    this.setFrames(frames);
    clock.attach(this);
    this.shownMoment = this.moment;
  }

  get frames(): readonly Frame[] {
    return this.held;
  }

  /** True if the data comes from real nodes, which may have stopped since. */
  get isLive(): boolean {
    return this.header.source === 'live';
  }

  /** True if frames are still arriving. It is false for a run, and for the recording of a live federation. */
  get isRunning(): boolean {
    return this.isLive && !('isRecording' in this.header);
  }

  get endUs(): number {
    return this.frames.at(-1)?.timeUs ?? this.startUs + this.header.periodUs;
  }

  get positionUs(): number {
    return this.clock.positionUs;
  }

  get window(): TimeWindow {
    return this.clock.window;
  }

  /** The end of the timeline, which covers every run on the clock. */
  get untilUs(): number {
    return this.clock.untilUs;
  }

  /** The planned end of this run. An interrupted run's frames end earlier. */
  get durationUs(): number {
    return this.isLive ? this.endUs : Math.max(this.header.durationUs, this.endUs);
  }

  /** The index of the last frame at or before the playback position, or −1. */
  get index(): number {
    return this.indexAt(this.positionUs);
  }

  /** All events and membership changes, in time order. */
  get happenings(): readonly TimelineEvent[] {
    const { nodes } = this.header;
    const ofMembers = this.frames.flatMap(({ changes = [] }) =>
      changes.map(({ timeUs, node, what }): TimelineEvent => {
        const { name, cluster } = nodes[node];
        const label = labelOfCluster(this.header, cluster);
        const subject = { kind: 'node' as const, name };
        return { atUs: timeUs, kind: what, text: `${shortNodeName(name)} in ${label}`, subject };
      }),
    );
    return [...this.events, ...this.liveEvents, ...ofMembers].sort((left, right) => left.atUs - right.atUs);
  }

  /** Each node's trust level (1 to 4) at the playback position, in header order. */
  get trusts(): readonly number[] {
    const levels = new Map<string, number>();
    for (const { atUs, subject, level } of this.trustEvents)
      if (atUs <= this.positionUs) levels.set(subject!.name, level!);
    const { standings } = this;
    return this.header.nodes.map(
      ({ name, trust }, i) => standings?.nodes[i]?.level ?? levels.get(name) ?? trust,
    );
  }

  /** A live federation's models and trust levels at the playback position. Null in a run, and before any report. */
  get standings(): Standings | null {
    return this.changedFrames.findLast(({ timeUs }) => timeUs <= this.positionUs)?.standings ?? null;
  }

  /** The names of all models. Those that a live federation currently serves come first. */
  get models(): string[] {
    const { header } = this;
    if (!this.isLive && header.models !== undefined) return [...header.models];
    const standings = this.changedFrames.at(-1)?.standings ?? null;
    const served = header.nodes.flatMap((_, i) => modelsOfNode(header, standings, i).map(([model]) => model));
    const published = standings?.registries.flatMap((all) => all?.map(({ model }) => model) ?? []) ?? [];
    return [...new Set([...served, ...published, ...(header.models ?? [])])];
  }

  frameAt(timeUs: number): Frame | null {
    return this.frames[this.indexAt(timeUs)] ?? null;
  }

  /** Returns the index of the last frame at or before `timeUs`, or −1. */
  indexAt(timeUs: number): number {
    let low = 0;
    let high = this.frames.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.frames[middle].timeUs <= timeUs) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The chart's series in drawing order: serving locations, error codes, then pod request outcomes. */
  get series(): string[] {
    return [...PLACES, ...this.errors, ...this.ofPods];
  }

  /** The error codes that occurred, most frequent first. */
  get errors(): string[] {
    return this.namesWhere((name) => !isPodSeries(name) && !(PLACES as readonly string[]).includes(name));
  }

  /** The series of pod request outcomes, most frequent first. */
  get ofPods(): string[] {
    return this.namesWhere(isPodSeries);
  }

  private namesWhere(isMeant: (name: string) => boolean): string[] {
    const lastOf = (name: string): number => this.sums.get(name)?.at(-1) ?? 0;
    return [...this.sums.keys()].filter(isMeant).sort((left, right) => lastOf(right) - lastOf(left));
  }

  sumAt(series: string, index: number): number {
    return index < 0 ? 0 : (this.sums.get(series)?.[index] ?? 0);
  }

  addFrame(frame: Frame): void {
    if (frame.timeUs <= (this.frames.at(-1)?.timeUs ?? -1)) return;
    this.count(frame);
    if (this.held.length > MAX_FRAMES) this.setFrames(thinFrames(this.held));
    this.followNewest();
  }

  /** Replaces the frames with the fetched ones, keeping any that were pushed during the fetch. */
  replaceFrames(fetched: readonly Frame[]): void {
    const lastUs = fetched.at(-1)?.timeUs ?? -1;
    this.setFrames([...fetched, ...this.held.filter(({ timeUs }) => timeUs > lastUs)]);
    this.followNewest();
  }

  private followNewest(): void {
    this.clock.follow();
    this.tell('frames', 'position', 'moment');
  }

  moveTo(timeUs: number): void {
    this.clock.moveTo(timeUs);
  }

  /** Loads a recorded run's decisions once, and a live federation's on every call. */
  async loadDecisions(): Promise<Decisions> {
    if (this.decisions === null || this.isRunning) this.decisions = await this.source.decisions();
    return this.decisions;
  }

  /** Disconnects the store from its clock and its listeners. */
  close(): void {
    this.listeners.clear();
    this.clock.detach(this);
  }

  /** Opens a subject in the inspector, or closes it if null. A request's trace is fetched unless it is passed in. */
  select(subject: Subject | null, trace: RequestTrace | null = null): void {
    const { selection, openBefore } = this;
    if (isSame(selection, subject)) return;
    if (isSame(openBefore.at(-1) ?? null, subject)) openBefore.pop();
    // Consecutive selections of the same kind are not stacked, so that Back returns to the list that they came from.
    else if (selection !== null && selection.kind !== subject?.kind) openBefore.push(selection);
    this.open(subject, trace);
  }

  goBack(): void {
    this.open(this.openBefore.pop() ?? null, null);
  }

  private open(subject: Subject | null, trace: RequestTrace | null): void {
    this.selection = subject;
    this.trace = trace;
    if (subject === null) this.openBefore.length = 0;
    this.tell('selection', 'request-trace');
  }

  setTrace(trace: RequestTrace): void {
    this.trace = trace;
    this.tell('request-trace');
  }

  showView(id: string): void {
    this.view = id;
    this.tell('view');
  }

  replaceOptions(options: Readonly<Record<string, string>>): void {
    this.options = options;
    this.tell('options');
  }

  /** Updates the given options. Null removes an option. */
  setOptions(changes: Readonly<Record<string, string | null>>): void {
    const all = Object.entries({ ...this.options, ...changes });
    this.options = Object.fromEntries(all.filter((entry): entry is [string, string] => entry[1] !== null));
    this.tell('options');
  }

  /** Subscribes to changes until `signal` is aborted. */
  onChange(listener: (changed: ReadonlySet<StoreChange>) => void, signal?: AbortSignal): void {
    this.listeners.add(listener);
    signal?.addEventListener('abort', () => this.listeners.delete(listener));
  }

  tell(...aspects: StoreChange[]): void {
    if (this.changed.size === 0) requestAnimationFrame(() => this.flush());
    for (const aspect of aspects) this.changed.add(aspect);
  }

  /** A key that changes whenever the visible state changes. */
  private get moment(): string {
    return `${this.index} ${this.trustEvents.filter(({ atUs }) => atUs <= this.positionUs).length}`;
  }

  private flush(): void {
    const { changed } = this;
    this.changed = new Set();
    if (changed.has('position') && this.moment !== this.shownMoment) {
      this.shownMoment = this.moment;
      changed.add('moment');
    }
    for (const listener of this.listeners) listener(changed);
  }

  private setFrames(frames: readonly Frame[]): void {
    this.held = [];
    this.sums = new Map(PLACES.map((place) => [place, []]));
    this.totals = [];
    this.ended = 0;
    this.changedFrames = [];
    this.liveEvents = [];
    for (const frame of frames) this.count(frame);
  }

  private count(frame: Frame): void {
    const i = this.held.push(frame) - 1;
    if (frame.standings !== undefined) {
      const before = this.changedFrames.at(-1)?.standings ?? frame.standings;
      this.liveEvents.push(...findChanges(this.header, before, frame.standings, frame.timeUs));
      this.changedFrames.push(frame);
    }
    const counts = { ...frame.servedBy, ...frame.outcomes } as Record<string, number>;
    delete counts['OK'];
    this.ended += Object.values(counts).reduce((sum, count) => sum + count, 0);
    this.totals.push(Math.max(this.totals[i - 1] ?? 0, this.ended + frame.open));
    for (const [how, count] of Object.entries(frame.podsEnded ?? {})) counts[podSeriesOf(how)] = count;
    for (const name of Object.keys(counts)) {
      if (!this.sums.has(name)) this.sums.set(name, new Array<number>(i).fill(0));
    }
    for (const [name, sums] of this.sums) sums.push((sums[i - 1] ?? 0) + (counts[name] ?? 0));
  }
}

function isSame(one: Subject | null, other: Subject | null): boolean {
  return one?.kind === other?.kind && one?.name === other?.name;
}

function injectedFaults(header: FrameHeader, summary: RunSummary | null): ShownFault[] {
  return header.faults.flatMap((planned, i) => {
    const fault = { name: namePartition(header, planned) ?? planned.label, ...planned };
    const { beganUs, endedUs = null } = summary?.faults?.[i] ?? {};
    const number = i + 1;
    if (beganUs === undefined) return [{ ...fault, number }];
    return beganUs === null ? [] : [{ ...fault, number, atUs: beganUs, untilUs: endedUs }];
  });
}
