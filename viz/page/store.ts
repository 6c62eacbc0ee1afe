import type { Frame, FrameHeader, MemberChange, PlannedFault, RequestStory } from '../../sim/record/frame.ts';
import { thinFrames } from '../data/frame-merge.ts';
import type { Money } from '../data/money.ts';
import type { EventKind, RunEvent } from '../data/run-events.ts';
import { isOfPods, PLACES, podSeriesOf } from '../words/outcomes.ts';
import { labelOfCluster, shortOf } from '../words/sentences.ts';
import { TimeWindow } from './time-window.ts';

/** What a summary tells the page. */
export interface RunSummary extends Partial<Money> {
  readonly verdict: string;
  readonly reasons?: readonly string[];
  readonly digest: string;
  readonly version?: string;
  readonly requests: {
    readonly total: number;
    readonly ok: number;
    readonly errors: Readonly<Record<string, number>>;
    readonly servedBy: Readonly<Record<string, number>>;
  };
  readonly latencyMs?: Readonly<Record<'p50' | 'p95', number | null>>;
  readonly pods?: { readonly ended: Readonly<Record<string, number>> };
  /** When each fault of the header came and ended. Runs of earlier versions do not tell. */
  readonly faults?: readonly { readonly beganUs?: number | null; readonly endedUs?: number | null }[];
}

/** A fault that came, by its place among all that were planned, from 1. */
export interface ShownFault extends PlannedFault {
  readonly number: number;
}

/** An event of the run, or of a member in the eyes of its cluster. */
export type Happening = Omit<RunEvent, 'kind'> & { readonly kind: EventKind | MemberChange['what'] };

/** Whatever can be opened beside a view: a node, a request, a pod. `inspector/subjects.ts` lists the kinds. */
export interface Subject {
  readonly kind: string;
  readonly name: string;
}

/**
 * What has changed. `moment`: what is to be seen at the position, which moves much more often. `story`: that of the request that is
 * selected has come, or is no longer shown.
 */
export type Aspect =
  | 'frames'
  | 'position'
  | 'moment'
  | 'window'
  | 'playback'
  | 'selection'
  | 'story'
  | 'requests'
  | 'view'
  | 'options';

/** A page that stays open keeps so many frames; older ones are merged in pairs. */
const MAX_FRAMES = 7_200;

/**
 * What the page knows and where the user is in it. Whoever draws listens; changes within one frame of the
 * screen are told together.
 */
export class Store {
  readonly header: FrameHeader;
  readonly summary: RunSummary | null;
  /** Faults at the times at which they came: those that wait for an event no plan knows. */
  readonly faults: readonly ShownFault[];
  private readonly events: readonly RunEvent[];
  private readonly trustEvents: readonly RunEvent[];
  /** Times count from the start of the run, or of the federation that is alive. */
  readonly startUs = 0;
  private held: Frame[] = [];
  /** Requests that have ended, by all frames. */
  private ended = 0;
  /** What ended up to and with each frame, by series: places, error codes as they appear, and what was asked of pods. */
  sums = new Map<string, number[]>();
  /** How many requests there had been up to and with each frame: one that waited where a node died never ends, and was asked all the same. */
  totals: number[] = [];
  positionUs = 0;
  isPlaying = false;
  /** Keep to the newest frame. */
  isFollowing: boolean;
  speed = 10;
  /** Which view is shown, by its id; empty: the first that there is. */
  view = '';
  /** What views were told by the user, as `outcome` → `OVERLOADED`: it stands in the address. */
  options: Readonly<Record<string, string>> = {};
  /** What is open beside the view. */
  selection: Subject | null = null;
  /** Of the request that is selected, once it is there. */
  story: RequestStory | null = null;
  /** What was open before, while nothing was closed. */
  private readonly openBefore: Subject[] = [];
  readonly window = new TimeWindow();
  private readonly listeners = new Set<(changed: ReadonlySet<Aspect>) => void>();
  private changed = new Set<Aspect>();
  private shownMoment = '';

  constructor(
    header: FrameHeader,
    summary: RunSummary | null,
    frames: readonly Frame[],
    events: readonly RunEvent[] = [],
  ) {
    this.header = header;
    this.summary = summary;
    this.events = events;
    this.trustEvents = events.filter(({ kind }) => kind === 'trust');
    this.faults = faultsAsTheyCame(header, summary);
    this.isFollowing = header.source === 'live';
    this.setFrames(frames);
    this.positionUs = this.isFollowing ? this.endUs : this.startUs;
    this.shownMoment = this.moment;
  }

  get frames(): readonly Frame[] {
    return this.held;
  }

  get isLive(): boolean {
    return this.header.source === 'live';
  }

  /** The last moment of which something is known. */
  get endUs(): number {
    return this.frames.at(-1)?.timeUs ?? this.startUs + this.header.periodUs;
  }

  /** Up to where the timeline reaches. */
  get untilUs(): number {
    return this.isLive ? this.endUs : Math.max(this.header.durationUs, this.endUs);
  }

  /** The frame at the position: the last that is not later, or −1 before the first. */
  get index(): number {
    return this.indexAt(this.positionUs);
  }

  /** All that happened, in the order of time. */
  get happenings(): readonly Happening[] {
    const { nodes } = this.header;
    const ofMembers = this.frames.flatMap(({ changes = [] }) =>
      changes.map(({ timeUs, node, what }): Happening => {
        const { name, cluster } = nodes[node];
        const label = labelOfCluster(this.header, cluster);
        const subject = { kind: 'node' as const, name };
        return { atUs: timeUs, kind: what, text: `${shortOf(name)} in ${label}`, subject };
      }),
    );
    return [...this.events, ...ofMembers].sort((left, right) => left.atUs - right.atUs);
  }

  /** What each node is worth at the position, 1 … 4, in the order of the header. */
  get trusts(): readonly number[] {
    const levels = new Map<string, number>();
    for (const { atUs, subject, level } of this.trustEvents)
      if (atUs <= this.positionUs) levels.set(subject!.name, level!);
    return this.header.nodes.map(({ name, trust }) => levels.get(name) ?? trust);
  }

  /** The frame that shows a moment, if there is one. */
  frameAt(timeUs: number): Frame | null {
    return this.frames[this.indexAt(timeUs)] ?? null;
  }

  /** The last frame that is not later, or −1. */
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

  /** In the order in which they are drawn: places, error codes and then pods, each by how many there are. */
  get series(): string[] {
    return [...PLACES, ...this.errors, ...this.ofPods];
  }

  /** Codes of the errors in which requests ended, the most frequent first. */
  get errors(): string[] {
    return this.namesWhere((name) => !isOfPods(name) && !(PLACES as readonly string[]).includes(name));
  }

  /** Series of what was asked of pods, the most frequent first. */
  get ofPods(): string[] {
    return this.namesWhere(isOfPods);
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
    this.goAlong();
  }

  /** Takes all that the server holds, and keeps what was pushed while it was being fetched. */
  replaceFrames(fetched: readonly Frame[]): void {
    const lastUs = fetched.at(-1)?.timeUs ?? -1;
    this.setFrames([...fetched, ...this.held.filter(({ timeUs }) => timeUs > lastUs)]);
    this.goAlong();
  }

  private goAlong(): void {
    if (this.isFollowing) {
      this.positionUs = this.endUs;
      this.window.follow(this.endUs);
    }
    this.tell('frames', 'position', 'moment');
  }

  /** Goes to a moment; a live page stops following unless that is the newest. */
  moveTo(timeUs: number): void {
    const { startUs, endUs } = this;
    // The timeline of a run that was stopped reaches further than anything is known.
    this.positionUs = Math.min(Math.max(timeUs, startUs), endUs);
    if (this.isLive) this.isFollowing = this.positionUs >= this.endUs;
    if (this.window.keep(this.positionUs)) this.tell('window');
    this.tell('position');
  }

  /** Forward or back by frames. */
  step(count: number): void {
    const index = Math.min(Math.max(this.index + count, -1), this.frames.length - 1);
    this.isPlaying = false;
    this.moveTo(index < 0 ? this.startUs : this.frames[index].timeUs);
  }

  setPlaying(isPlaying: boolean): void {
    this.isPlaying = isPlaying;
    this.tell('playback');
  }

  /** Shows so much of the run on the timeline; null: all. */
  zoom(spanUs: number | null): void {
    this.window.zoom(spanUs, this.positionUs);
    if (this.isFollowing) this.window.follow(this.endUs);
    this.tell('window');
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    this.tell('playback');
  }

  /** Opens something beside the view, whatever view it is; null: nothing is open any more. The story of a request is fetched if it is not given. */
  select(subject: Subject | null, story: RequestStory | null = null): void {
    const { selection, openBefore } = this;
    if (isSame(selection, subject)) return;
    if (isSame(openBefore.at(-1) ?? null, subject)) openBefore.pop();
    // Whoever goes through a list of one kind wants to return to the list.
    else if (selection !== null && selection.kind !== subject?.kind) openBefore.push(selection);
    this.open(subject, story);
  }

  /** To what was open before, or to the lists. */
  goBack(): void {
    this.open(this.openBefore.pop() ?? null, null);
  }

  private open(subject: Subject | null, story: RequestStory | null): void {
    this.selection = subject;
    this.story = story;
    if (subject === null) this.openBefore.length = 0;
    this.tell('selection', 'story');
  }

  setStory(story: RequestStory): void {
    this.story = story;
    this.tell('story');
  }

  showView(id: string): void {
    this.view = id;
    this.tell('view');
  }

  replaceOptions(options: Readonly<Record<string, string>>): void {
    this.options = options;
    this.tell('options');
  }

  /** Changes those that are named; null takes one away. */
  setOptions(changes: Readonly<Record<string, string | null>>): void {
    const all = Object.entries({ ...this.options, ...changes });
    this.options = Object.fromEntries(all.filter((entry): entry is [string, string] => entry[1] !== null));
    this.tell('options');
  }

  /** Calls back after changes, until the signal says that whoever listens is gone. */
  onChange(listener: (changed: ReadonlySet<Aspect>) => void, signal?: AbortSignal): void {
    this.listeners.add(listener);
    signal?.addEventListener('abort', () => this.listeners.delete(listener));
  }

  tell(...aspects: Aspect[]): void {
    if (this.changed.size === 0) requestAnimationFrame(() => this.flush());
    for (const aspect of aspects) this.changed.add(aspect);
  }

  /** Equal where the same is to be seen. */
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
    for (const frame of frames) this.count(frame);
  }

  /** Takes one more frame, and adds what it counts to the sums. */
  private count(frame: Frame): void {
    const i = this.held.push(frame) - 1;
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

function faultsAsTheyCame({ faults }: FrameHeader, summary: RunSummary | null): ShownFault[] {
  return faults.flatMap((fault, i) => {
    const { beganUs, endedUs = null } = summary?.faults?.[i] ?? {};
    const number = i + 1;
    if (beganUs === undefined) return [{ ...fault, number }];
    return beganUs === null ? [] : [{ ...fault, number, atUs: beganUs, untilUs: endedUs }];
  });
}
