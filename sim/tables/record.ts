import type { Envelope } from '../../core/kernel/envelope.ts';
import { INFERRED, TESTIMONY } from '../../core/schema/kinds.ts';
import { KINDS, nameOfKind } from '../../core/node/protocol.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { nameRequest } from '../base/names.ts';
import { phaseAt, type Phase } from '../base/phases.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { Decisions } from '../record/decisions.ts';
import type { Fact, Frame, RequestTrace } from '../record/frame.ts';
import type { Reel } from '../record/recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { Simulation } from '../run/simulate.ts';
import type { Summary } from '../record/summary.ts';
import type { Fate, Watcher, World } from '../world/world.ts';

/** Length of the intervals over which load and traffic are aggregated. */
const SPAN_US = 10_000_000;

/** A job's busy time is added to past intervals when it ends, so the intervals of the last two hours stay open. */
const OPEN_SPANS = 720;

/** The work of one compute node in one interval. `jobs` and `most` are the sum and the maximum of `looks` samples. */
export interface Load {
  readonly fromUs: number;
  readonly node: string;
  busyUs: number;
  ended: number;
  looks: number;
  jobs: number;
  most: number;
}

export interface OutcomeCount extends Pick<RequestTrace, 'cluster' | 'outcome' | 'servedBy'> {
  readonly fromUs: number;
  count: number;
}

type ServingTotals = NonNullable<Frame['serving']>;

interface Span {
  readonly fromUs: number;
  /** By node. Null for a node that does not compute. */
  readonly loads: readonly (Load | null)[];
  readonly traffic: Map<number, Traffic>;
  readonly outcomes: Map<string, OutcomeCount>;
  /** The running totals at the interval's start, and at its latest frame. */
  serving?: { readonly before: ServingTotals; readonly after: ServingTotals; readonly untilUs: number };
}

export interface RecordListener {
  /** Called during the run, when the record has no summary yet. The batch is discarded afterwards. */
  onBatch?(record: RunRecord): void;
  onSecond?(world: World): void;
}

/** Envelopes of one kind and fate between two clusters, in one interval. */
export interface Traffic {
  readonly fromUs: number;
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly fate: Fate | 'delivered';
  count: number;
  bytes: number;
}

const FATE_NUMBERS: Readonly<Record<Traffic['fate'], number>> = {
  delivered: 0,
  cut: 1,
  lost: 2,
  'queue full': 3,
  down: 4,
  'inbox full': 5,
  'other version': 6,
  forged: 7,
  withheld: 8,
  'buffer full': 9,
  damaged: 10,
};
const FATE_COUNT = Object.keys(FATE_NUMBERS).length;

export interface VouchRecord {
  readonly voucher: number;
  readonly subject: number;
  readonly version: number;
  readonly level: number;
  readonly fromWallUs: number;
  readonly untilWallUs: number;
}

/** Returns the value of the `run` column, which is the key of `runs.csv`. */
export function nameRun(
  { name, seed, durationUs }: ResolvedScenario,
  hash: string,
  untilUs = Infinity,
): string {
  const cut = untilUs < durationUs ? `-${untilUs / 1_000}ms` : '';
  return `${name}-${seed}-x${hash.slice(0, 8)}${cut}`;
}

/** Runs a scenario and collects the data for its tables. Without `onBatch`, the whole run is one batch. */
export class RunRecord implements Reel, Watcher {
  readonly run: string;
  readonly hash: string;
  readonly world: World;
  readonly summary: Summary;
  readonly traces = new Map<string, RequestTrace>();
  readonly facts: Fact[] = [];
  /** Set at the end of the run. */
  decided: Decisions = { proposals: [], rules: [] };
  /** The current batch. After the run, it has everything that no earlier batch had. */
  requests: readonly UserRequest[] = [];
  spans: readonly Span[] = [];
  readonly words = new Map<string, VouchRecord>();
  private readonly scenario: ResolvedScenario;
  private readonly untilUs: number;
  private readonly openSpans: Span[] = [];
  private closedSpans = 0;
  private servingTotals: ServingTotals = [];

  /** Runs the scenario to its end, or until `untilUs`. `hash` is the scenario's hash. */
  constructor(scenario: ResolvedScenario, hash: string, untilUs?: number, listener: RecordListener = {}) {
    this.scenario = scenario;
    this.untilUs = Math.min(untilUs ?? Infinity, scenario.durationUs);
    this.hash = hash;
    const isCut = untilUs !== undefined && untilUs < scenario.durationUs;
    this.run = nameRun(scenario, hash, untilUs);
    const simulation = new Simulation(scenario, {
      reel: this,
      watchers: [this],
      // A row's phase depends on later faults, and a triggered fault cannot be foreseen.
      keepsRequests:
        listener.onBatch === undefined || scenario.faults.some(({ after }) => after !== undefined),
      ...(isCut ? { untilUs } : {}),
    });
    this.world = simulation.world;
    simulation.onReleased = (requests) => {
      this.requests = requests;
      this.spans = this.openSpans.splice(0, this.openSpans.length - OPEN_SPANS);
      this.closedSpans += this.spans.length;
      listener.onBatch!(this);
      for (const request of requests) this.traces.delete(nameRequest(request));
    };
    while (!simulation.isDone) {
      simulation.advance();
      listener.onSecond?.(this.world);
    }
    simulation.close();
    this.requests = this.world.users.log.recent;
    this.spans = this.openSpans;
    this.summary = simulation.summary();
  }

  /** Returns the phase in which a request was sent, including the faults that are still to come. */
  phaseOf({ askedUs }: UserRequest): Phase {
    const { world, untilUs } = this;
    const phase = phaseAt(world, askedUs);
    if (phase !== 'after') return phase;
    return world.scenario.faults.some(({ atUs }) => atUs > world.nowUs && atUs <= untilUs)
      ? 'between'
      : phase;
  }

  frame({ timeUs, loads, serving }: Frame): void {
    const span = this.spanAt(timeUs - 1);
    if (serving !== undefined) {
      span.serving = { before: span.serving?.before ?? this.servingTotals, after: serving, untilUs: timeUs };
      this.servingTotals = serving;
    }
    span.loads.forEach((load, node) => {
      if (load === null) return;
      load.looks++;
      load.jobs += loads[node];
      load.most = Math.max(load.most, loads[node]);
    });
  }

  story(trace: RequestTrace): void {
    const { id, endedUs, cluster, outcome, servedBy } = trace;
    this.traces.set(id, trace);
    const code = (ERROR_CODES as readonly string[]).indexOf(outcome);
    if (code < 0) return;
    const { fromUs, outcomes } = this.spanAt(endedUs);
    const key = `${cluster} ${code} ${servedBy}`;
    if (!outcomes.has(key)) outcomes.set(key, { fromUs, cluster, outcome, servedBy, count: 0 });
    outcomes.get(key)!.count++;
  }

  fact(fact: Fact): void {
    this.facts.push(fact);
  }

  decisions(decisions: Decisions): void {
    this.decided = decisions;
  }

  onHandled(world: World, envelope: Envelope): void {
    if (envelope.kind === INFERRED) {
      const { computedUs } = envelope.body;
      if (world.nowUs >= 0) this.countJob(envelope.to, world.nowUs, computedUs);
    } else this.countTraffic(world, envelope, 'delivered');
  }

  onDropped(world: World, envelope: Envelope, fate: Fate): void {
    this.countTraffic(world, envelope, fate);
  }

  onSent(_: World, { kind, body }: Envelope): void {
    if (kind !== TESTIMONY) return;
    for (const vouch of body.testimony.vouches) {
      const key = `${vouch.voucher} ${vouch.subject} ${vouch.version}`;
      if (!this.words.has(key)) this.words.set(key, vouch);
    }
  }

  private spanAt(timeUs: number): Span {
    const { openSpans, closedSpans } = this;
    const i = Math.max(0, Math.floor(timeUs / SPAN_US) - closedSpans);
    while (openSpans.length <= i) {
      const fromUs = (closedSpans + openSpans.length) * SPAN_US;
      const loads = this.scenario.nodes.map(({ name: node, compute }) =>
        compute === null ? null : { fromUs, node, busyUs: 0, ended: 0, looks: 0, jobs: 0, most: 0 },
      );
      openSpans.push({ fromUs, loads, traffic: new Map(), outcomes: new Map() });
    }
    return openSpans[i];
  }

  /** Splits a job's time across the intervals that it spans. */
  private countJob(node: number, untilUs: number, tookUs: number): void {
    const last = this.spanAt(untilUs).loads[node];
    if (last === null) return;
    last.ended++;
    for (let atUs = Math.max(0, untilUs - tookUs); atUs < untilUs;) {
      const { fromUs, loads } = this.spanAt(atUs);
      const endUs = Math.min(untilUs, fromUs + SPAN_US);
      loads[node]!.busyUs += endUs - atUs;
      atUs = endUs;
    }
  }

  private countTraffic(world: World, envelope: Envelope, fate: Traffic['fate']): void {
    const from = world.machines[envelope.from];
    const to = world.machines[envelope.to];
    // Count only envelopes between different nodes, after the warm-up.
    if (from === undefined || to === undefined || from === to || world.nowUs < 0) return;
    const { fromUs, traffic: counts } = this.spanAt(world.nowUs);
    const { kind, sizeBytes } = envelope;
    const clusters = world.scenario.clusters.length;
    const link = from.cluster * clusters + to.cluster;
    // A numeric key avoids building a string for every envelope.
    const key = (link * KINDS.length + kind) * FATE_COUNT + FATE_NUMBERS[fate];
    let traffic = counts.get(key);
    if (traffic === undefined) {
      const left = from.spec.cluster;
      const right = to.spec.cluster;
      traffic = { fromUs, from: left, to: right, kind: nameOfKind(kind), fate, count: 0, bytes: 0 };
      counts.set(key, traffic);
    }
    traffic.count++;
    traffic.bytes += sizeBytes;
  }
}
