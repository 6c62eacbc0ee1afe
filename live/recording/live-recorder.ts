/** Turns the nodes' reports into dashboard frames and request traces. It never affects the nodes. */
import type {
  Frame,
  FrameHeader,
  MemberChange,
  NodeState,
  MembershipView,
  RequestTrace,
} from '../../sim/record/frame.ts';
import { MembershipChanges, membershipViewOf } from '../../sim/checks/membership-view.ts';
import { MemoryFrameSource } from '../../viz/data/frame-source.ts';
import type { NodeView } from '../node/node-view.ts';
import { LiveDecisions } from './live-decisions.ts';
import { LiveStandings } from './live-standings.ts';
import type { EndedTrace, NodeReport, ReportMessage, TraceStep } from './report-messages.ts';
import { isCodedReason } from '../../core/wording/reason.ts';

export const FRAME_PERIOD_MS = 1_000;
const TRACE_DELAY_MS = 500;
/** Limit on traces of unfinished requests. The oldest are dropped. */
const MAX_OPEN_TRACES = 10_000;

export class LiveRecorder {
  readonly source: MemoryFrameSource;
  private readonly startedMs = performance.now();
  readonly startedWallUs = Date.now() * 1_000;
  private readonly states: NodeState[];
  private readonly loads: number[];
  private readonly queued: number[];
  private readonly opens: number[];
  private readonly clusterOfId: ReadonlyMap<string, number>;
  private readonly placeOfId: ReadonlyMap<string, number>;
  /** Each node's latest view, or null if it is not running or has not reported. */
  private readonly views: (NodeView | null)[];
  private readonly decisions: LiveDecisions;
  private readonly standings: LiveStandings;
  private isPriced = false;
  private readonly news = new MembershipChanges();
  /** The nodes that are down, and the up and down transitions since the last frame. */
  private readonly downs = new Set<number>();
  private turns: Omit<MemberChange, 'timeUs'>[] = [];
  private readonly steps = new Map<string, TraceStep[]>();
  /** The requests that have ended and still wait for notes, with the index of their gateway. */
  private readonly ended = new Map<EndedTrace, number>();
  private readonly traceDelayMs: number;
  private readonly timer: NodeJS.Timeout;
  private traffic = new Map<string, [number, number, number, number]>();
  private outcomes: Record<string, number> = {};
  private served = { local: 0, cluster: 0, federation: 0 };

  /** `ids` follows the order of `header.nodes`. `storyDelayMs` is how long to wait for notes after a request ends. */
  constructor(header: FrameHeader, ids: readonly string[], traceDelayMs = TRACE_DELAY_MS) {
    this.traceDelayMs = traceDelayMs;
    this.source = new MemoryFrameSource(header);
    this.decisions = new LiveDecisions(header);
    this.standings = new LiveStandings(header, ids);
    this.states = header.nodes.map(() => 'starting');
    this.loads = header.nodes.map(() => 0);
    this.queued = header.nodes.map(() => 0);
    this.opens = header.nodes.map(() => 0);
    const clusters = header.clusters.map(({ name }) => name);
    this.clusterOfId = new Map(ids.map((id, i) => [id, clusters.indexOf(header.nodes[i]!.cluster)]));
    this.placeOfId = new Map(ids.map((id, i) => [id, i]));
    this.views = header.nodes.map(() => null);
    this.timer = setInterval(() => this.takeFrame(), FRAME_PERIOD_MS);
    this.timer.unref();
  }

  /** Handles a message from the node with this index in the header. */
  onMessage(node: number, message: ReportMessage): void {
    switch (message.type) {
      case 'report':
        this.takeReport(node, message);
        return;
      case 'note': {
        const steps = this.steps.get(message.request) ?? [];
        if (steps.length === 0) this.steps.set(message.request, steps);
        steps.push(message.step);
        if (this.steps.size > MAX_OPEN_TRACES) this.steps.delete(this.steps.keys().next().value!);
        return;
      }
      case 'ended':
        this.takeEnd(node, message.story);
        return;
      case 'standing':
        this.standings.take(node, message.standing);
        return;
      case 'decisions':
        this.decisions.take(node, message.decisions);
        this.source.decisions = this.decisions.all;
        return;
    }
  }

  onState(node: number, state: NodeState): void {
    this.takeState(node, state);
    this.loads[node] = 0;
    this.queued[node] = 0;
    this.opens[node] = 0;
    this.views[node] = null;
  }

  /** Records the last requests at once. Playback ends at the last frame, so that frame must follow them. */
  close(): void {
    clearInterval(this.timer);
    for (const [trace, node] of this.ended) this.finishTrace(node, trace);
    if (Object.keys(this.outcomes).length > 0) this.takeFrame();
  }

  private takeState(node: number, state: NodeState): void {
    this.states[node] = state;
    const isDown = this.downs.has(node);
    if (state === 'down' && !isDown) this.downs.add(node);
    else if (state === 'up' && isDown) this.downs.delete(node);
    else return;
    this.turns.push({ node, what: state });
  }

  private takeReport(node: number, report: NodeReport): void {
    const { state, load, open, view, traffic, decisions, isPriced } = report;
    this.isPriced ||= isPriced;
    this.views[node] = view;
    this.decisions.takeHeight(node, decisions);
    this.takeState(node, state);
    this.loads[node] = load;
    this.queued[node] = report.queued;
    this.opens[node] = open;
    const { nodes, clusters } = this.source.header;
    const from = clusters.findIndex(({ name }) => name === nodes[node]!.cluster);
    for (const [id, sent, dropped] of traffic) {
      const to = this.clusterOfId.get(id);
      if (to === undefined) continue;
      const key = `${from} ${to}`;
      const entry = this.traffic.get(key) ?? [from, to, 0, 0];
      entry[2] += sent;
      entry[3] += dropped;
      this.traffic.set(key, entry);
    }
  }

  private takeEnd(node: number, trace: EndedTrace): void {
    this.outcomes[trace.outcome] = (this.outcomes[trace.outcome] ?? 0) + 1;
    if (trace.servedBy !== null) this.served[trace.servedBy]++;
    // The last report may still count this request as open.
    this.opens[node] = Math.max(0, this.opens[node]! - 1);
    this.ended.set(trace, node);
    setTimeout(() => this.finishTrace(node, trace), this.traceDelayMs).unref();
  }

  private finishTrace(node: number, trace: EndedTrace): void {
    if (!this.ended.delete(trace)) return;
    const { name, cluster } = this.source.header.nodes[node]!;
    const steps = this.steps.get(trace.request) ?? [];
    this.steps.delete(trace.request);
    const { request, askedWallUs, endedWallUs, reason, ...reported } = trace;
    const finished: RequestTrace = {
      ...reported,
      ...(isCodedReason(reason) && { reason }),
      id: `${name}/${request.split('/').slice(1).join('/')}`,
      askedUs: this.timeOf(askedWallUs),
      endedUs: this.timeOf(endedWallUs),
      cluster,
      gateway: name,
      steps: steps
        .toSorted((left, right) => left.wallUs - right.wallUs)
        .map(({ wallUs, ...step }) => ({ timeUs: this.timeOf(wallUs), ...step })),
    };
    this.source.pushTrace(finished);
  }

  private takeFrame(): void {
    const timeUs = Math.floor((performance.now() - this.startedMs) * 1_000);
    const membership = this.findMembershipViews();
    const behind = this.decisions.findBehind(this.states);
    const standings = this.standings.takeNews(this.views.map((view) => view !== null));
    const frame: Frame = {
      timeUs,
      regards: [...membership],
      // Transitions get the time of the frame that first shows them.
      changes: [...this.turns.map((turn) => ({ timeUs, ...turn })), ...this.news.take(membership, timeUs)],
      pods: this.views.flatMap((view, node) => {
        const pods = view?.pods ?? null;
        return pods === null ? [] : [[node, pods.held, pods.short, pods.deleting] as const];
      }),
      awaited: this.views.flatMap((view, node) =>
        (view?.pods?.missing ?? []).flatMap((name) => {
          const of = this.source.header.nodes.findIndex((one) => one.name === name);
          return of < 0 ? [] : [[node, of] as const];
        }),
      ),
      ...(behind === undefined ? {} : { behind }),
      ...(standings === null ? {} : { standings }),
      isPriced: this.isPriced,
      states: [...this.states],
      loads: [...this.loads],
      queues: this.queued.flatMap((count, node) => (count > 0 ? [[node, count] as const] : [])),
      cuts: [],
      traffic: [...this.traffic.values()],
      outcomes: this.outcomes,
      servedBy: this.served,
      open: this.opens.reduce((sum, open) => sum + open, 0),
    };
    this.turns = [];
    this.traffic = new Map();
    this.outcomes = {};
    this.served = { local: 0, cluster: 0, federation: 0 };
    this.source.pushFrame(frame);
  }

  /** Returns the majority view of each node among the other running members of its cluster. */
  private findMembershipViews(): Map<number, MembershipView> {
    const { nodes } = this.source.header;
    const votes = nodes.map(() => ({ suspect: 0, dead: 0, left: 0 }));
    for (const view of this.views)
      for (const [id, membershipView] of view?.opinions ?? []) {
        const of = this.placeOfId.get(id);
        if (of !== undefined) votes[of]![membershipView]++;
      }
    const found = new Map<number, MembershipView>();
    votes.forEach(({ suspect, dead, left }, node) => {
      const others = this.views.filter(
        (view, by) =>
          view !== null &&
          view.members !== null &&
          by !== node &&
          nodes[by]!.cluster === nodes[node]!.cluster,
      );
      const membershipView = membershipViewOf(suspect, dead, left, others.length / 2);
      if (membershipView !== null) found.set(node, membershipView);
    });
    return found;
  }

  private timeOf(wallUs: number): number {
    return Math.max(0, wallUs - this.startedWallUs);
  }
}
