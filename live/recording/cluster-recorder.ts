/** Feeds the live recorder by polling every member's activity feed once a second. */
import type { FrameHeader } from '../../sim/record/frame.ts';
import type { FrameSource } from '../../viz/data/frame-source.ts';
import type { LiveNode } from '../node/live-node.ts';
import { pageSchema, type ActivityFeed, type FeedMessage, type FeedPage } from './activity-feed.ts';
import { coordinatesOf } from './coordinates.ts';
import { DecisionReports } from './decision-reports.ts';
import { GRANT_HEADER, type Grant } from '../ops/grant.ts';
import { FRAME_PERIOD_MS, LiveRecorder } from './live-recorder.ts';
import { membersOf, type Description, type Neighbour } from '../ops/neighbours.ts';
import { parseReply, PeerCalls } from '../ops/peer-calls.ts';
import type { StandingReport } from './standing-report.ts';
import { topologyOf, type Topology } from '../ops/topology.ts';
import { LiveMoney, type MoneySource } from './live-money.ts';
import { moneyReportSchema } from './money-report.ts';

/** The notes about a request can come one poll later than its outcome. */
const TRACE_DELAY_MS = 1.5 * FRAME_PERIOD_MS;
/** The first page waits this long for members that do not respond. */
const FIRST_POLL_MS = 1_500;

interface Poller {
  readonly calls: PeerCalls;
  readonly address: string;
  cursor: string;
  isBusy: boolean;
  isAnswering: boolean;
}

interface Recording {
  readonly recorder: LiveRecorder;
  readonly decisions: DecisionReports;
  readonly money: LiveMoney;
  /** Node ids, in the order of the header. */
  readonly ids: readonly string[];
  /** The parts of the header whose change starts a new recording. */
  readonly outline: string;
}

export class ClusterRecorder {
  private readonly live: LiveNode;
  private readonly feed: ActivityFeed;
  private readonly onSource: (source: FrameSource) => void;
  private readonly pollers = new Map<string, Poller>();
  /** The last description of each member, which is kept after the member disconnects. */
  private readonly descriptions = new Map<string, Description>();
  /** The last standing of each member. A member sends it only when it changes, so a new recording starts with these. */
  private readonly standings = new Map<string, StandingReport>();
  private recording: Recording | null = null;
  private cursor = '';
  /** The text of the latest grant. */
  private grant = '';
  private isClosed = false;

  /** `onSource` is called for the first recording, and for a new one whenever the nodes or the peerings change. */
  constructor(live: LiveNode, feed: ActivityFeed, onSource: (source: FrameSource) => void) {
    this.live = live;
    this.feed = feed;
    this.onSource = onSource;
  }

  /** Resolves once the first recording has begun. */
  async start(grant: Grant): Promise<void> {
    const late = new Promise((resolve) => setTimeout(resolve, FIRST_POLL_MS));
    await Promise.race([this.pollAll(grant), late]);
    if (!this.isClosed) this.tick(grant);
  }

  /** Call this once a second. */
  tick(grant: Grant): void {
    this.grant = grant.text;
    const topology = topologyOf(this.live, this.descriptions);
    const { recorder, decisions, ids } = this.recordingOf(topology);
    // A member without an address cannot be polled, so ask the failure detector whether it is alive.
    const alive = new Set(membersOf(this.live).flatMap(({ id, isAlive }) => (isAlive ? [id] : [])));
    for (const { bridges } of topology.partners) for (const { id, isUp } of bridges) if (isUp) alive.add(id);
    ids.forEach((id, place) => {
      if (id === this.live.identity.id || this.pollers.get(id)?.isAnswering === true) return;
      recorder.onState(place, alive.has(id) ? 'up' : 'down');
    });
    const news = decisions.takeNews();
    if (news !== null)
      recorder.onMessage(ids.indexOf(this.live.identity.id), { type: 'decisions', decisions: news });
    void this.pollAll(grant);
  }

  close(): void {
    this.isClosed = true;
    this.recording?.recorder.close();
    for (const { calls } of this.pollers.values()) calls.close();
  }

  private recordingOf(topology: Topology): Recording {
    const header = headerOf(topology);
    const ids = [...topology.members, ...topology.partners.flatMap(({ bridges }) => bridges)].map(
      ({ id }) => id,
    );
    // Trust levels and models change within a recording.
    const outlines = header.nodes.map(({ name, region, types }) => JSON.stringify([name, region, types]));
    const { recording } = this;
    // A new recording loses the history, so ignore changes to members that have stopped responding.
    const isSettled = (i: number): boolean =>
      recording?.outline.includes(outlines[i]!) === true ||
      (recording?.ids.includes(ids[i]!) === true &&
        this.pollers.get(ids[i]!)?.isAnswering === false &&
        topology.members[i]?.source !== 'index');
    if (recording !== null && ids.every((_, i) => isSettled(i))) return recording;
    recording?.recorder.close();
    const recorder = new LiveRecorder(header, ids, TRACE_DELAY_MS);
    const decisions = new DecisionReports(this.live, recorder.startedWallUs);
    const { parameters } = this.live.driver.node.config;
    const money = new LiveMoney(parameters, recorder.startedWallUs, () => this.listMoneySources());
    recorder.source.readMoney = () => money.read();
    this.recording = { recorder, decisions, money, ids, outline: outlines.join('\n') };
    ids.forEach((id, place) => {
      const standing = this.standings.get(id);
      if (standing !== undefined) recorder.onMessage(place, { type: 'standing', standing });
    });
    this.onSource(recorder.source);
    return this.recording;
  }

  private listMoneySources(): MoneySource[] {
    const { cluster, types } = this.live.driver.node.config.manifest;
    const others = membersOf(this.live).map((member): MoneySource => ({
      cluster,
      types: member.types,
      read: async () => {
        const poller = this.pollers.get(member.id);
        if (poller?.isAnswering !== true) return null;
        return parseReply(
          await poller.calls.get('/v1/reports/money', { [GRANT_HEADER]: this.grant }),
          moneyReportSchema,
        );
      },
    }));
    return [{ cluster, types, read: () => this.feed.readMoney() }, ...others];
  }

  private async pollAll(grant: Grant): Promise<void> {
    const page = this.feed.read(this.cursor);
    this.cursor = page.next;
    this.take(this.live.identity.id, page, 0);
    const members = membersOf(this.live);
    for (const [id, { calls, address }] of this.pollers) {
      if (members.some((member) => member.id === id && member.address === address)) continue;
      calls.close();
      this.pollers.delete(id);
    }
    await Promise.all(members.map((member) => this.poll(member, grant)));
  }

  private async poll(member: Neighbour, grant: Grant): Promise<void> {
    const { id, address } = member;
    if (!this.pollers.has(id)) {
      const calls = new PeerCalls(this.live, member);
      this.pollers.set(id, { calls, address, cursor: '', isBusy: false, isAnswering: false });
    }
    const poller = this.pollers.get(id)!;
    if (poller.isBusy) return;
    poller.isBusy = true;
    const sentUs = Date.now() * 1_000;
    const path = `/v1/reports/activity?after=${encodeURIComponent(poller.cursor)}`;
    const page = parseReply(await poller.calls.get(path, { [GRANT_HEADER]: grant.text }), pageSchema);
    poller.isBusy = false;
    poller.isAnswering = page !== null;
    if (page === null) return;
    poller.cursor = page.next;
    // Correct the member's clock by the least amount that puts its reply between the request and now.
    this.take(id, page, Math.min(Math.max(page.wallUs, sentUs), Date.now() * 1_000) - page.wallUs);
  }

  private take(id: string, { description, standing, messages }: FeedPage, shiftUs: number): void {
    this.descriptions.set(id, description);
    if (standing !== undefined) this.standings.set(id, standing);
    const place = this.recording?.ids.indexOf(id) ?? -1;
    if (place < 0) return;
    const { recorder, money } = this.recording!;
    const { name, cluster } = recorder.source.header.nodes[place]!;
    if (standing !== undefined) recorder.onMessage(place, { type: 'standing', standing });
    for (const message of messages.map((one) => this.localize(one, name, shiftUs))) {
      recorder.onMessage(place, message);
      if (message.type === 'ended') money.lifelines.take(cluster, message, message.priority);
    }
  }

  /** Converts a message's times to this node's clock, and its node names to those in the header. */
  private localize(message: FeedMessage, node: string, shiftUs: number): FeedMessage {
    const { ids, recorder } = this.recording!;
    const named = (name: string): string =>
      recorder.source.header.nodes[ids.indexOf(name)]?.name ??
      name.replace(/^([0-9a-f]{8})[0-9a-f]{56}$/, '$1');
    if (message.type === 'report') return message;
    if (message.type === 'note') {
      const { wallUs, about, struck: rejected } = message.step;
      const others = {
        about: about === null ? null : named(about),
        struck: rejected.map((one) => ({ ...one, node: named(one.node) })),
      };
      return { ...message, step: { ...message.step, ...others, node, wallUs: wallUs + shiftUs } };
    }
    const { askedWallUs, endedWallUs, server } = message.story;
    const times = { askedWallUs: askedWallUs + shiftUs, endedWallUs: endedWallUs + shiftUs };
    return {
      ...message,
      story: { ...message.story, ...times, server: server === null ? null : named(server) },
    };
  }
}

function headerOf({ cluster, region, members, partners, names }: Topology): FrameHeader {
  const clusters = [{ cluster, region: region || members[0]!.region }, ...partners];
  const nodes = [
    ...members.map(({ name, region, types, trust, models }) => ({
      name,
      cluster,
      region,
      types,
      trust,
      models,
    })),
    ...partners.flatMap(({ cluster, bridges }) =>
      bridges.map(({ id, region }) => ({
        name: names[id]!,
        cluster,
        region,
        types: ['bridge'],
        trust: 1,
        isTrustUnknown: true as const,
        models: [],
      })),
    ),
  ];
  const paths = new Set([...clusters, ...nodes].map((one) => one.region));
  return {
    format: 1,
    source: 'live',
    name: cluster,
    about:
      partners.length === 0
        ? ''
        : 'Of peered clusters, only the bridges are shown. Their trust levels are not known.',
    seed: 0,
    durationUs: 0,
    hasDiagnosis: true,
    startedWallMs: Date.now(),
    periodUs: FRAME_PERIOD_MS * 1_000,
    regions: [...paths].map((path) => ({ path, label: path, ...coordinatesOf(path) })),
    clusters: clusters.map((one) => ({ name: one.cluster, label: one.cluster, region: one.region })),
    nodes,
    peerings: partners.map((partner) => [cluster, partner.cluster]),
    faults: [],
  };
}
