import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { certificateOf } from '../../core/membership/affiliation.ts';
import { MEMBER_STATES } from '../../core/membership/member.ts';
import { AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { keyRefusalsOf } from './access/api-key-access.ts';
import type { Bookkeeper, LedgerSummary } from './economy/bookkeeper.ts';
import type { GatewayUser } from './inference/gateway-user.ts';
import type { LiveNode } from '../node/live-node.ts';
import { countRejections, viewOf, type NodeView } from '../node/node-view.ts';
import { countReplicas, type ReplicaCounts } from '../node/pod-counts.ts';
import { scrubbedShareOf } from '../node/pod-health.ts';
import type { PodRequests } from './pods/pod-requests.ts';

/** A node's Prometheus metrics, collected at each scrape. They never identify a user or reveal a prompt. */
export class Metrics {
  readonly registry = new Registry();
  private readonly seconds: Histogram | null;
  private readonly live: LiveNode;
  /** A summary of the node's state, computed once per scrape. */
  private view: NodeView;

  private readonly bookkeeper: Bookkeeper;
  private books: LedgerSummary | null = null;

  constructor(
    live: LiveNode,
    user: GatewayUser | null,
    visitors: PodRequests | null,
    countRefused: () => number,
    bookkeeper: Bookkeeper,
  ) {
    const { driver, transport, journal, contents } = live;
    this.live = live;
    this.bookkeeper = bookkeeper;
    this.view = viewOf(driver.node, live.names, driver.readClocks());
    this.gauge(
      'phase',
      'Boot phase: 0 down, 1 loading, 2 storing, 3 signing, 4 ready',
      () => driver.node.phase,
    );
    this.gauge(
      'certificate_expires_seconds',
      'Seconds until the admission certificate expires; 0 if there is none',
      () => {
        const certificate = certificateOf(driver.node);
        return certificate === null ? 0 : certificate.untilWallUs / 1_000_000 - Date.now() / 1_000;
      },
    );
    this.gauge('inbox_waiting', 'Envelopes waiting in the inbox', () => driver.waiting);
    this.gauge(
      'jobs_running',
      'Requests running on the accelerator',
      () => driver.node.compute?.running ?? 0,
    );
    this.gauge('jobs_queued', 'Requests queued for the accelerator', () => {
      const { compute } = driver.node;
      return compute === null ? 0 : compute.jobs.length - compute.running;
    });
    this.gauge('contents_bytes', 'Bytes of prompts and answers in memory', () => contents.totalBytes);
    this.gaugeBy(
      'pod_buffer_bytes',
      'Bytes of pod data in memory',
      'budget',
      () => new Map(Object.entries(contents.pods.usedBytes)),
    );
    this.gaugeBy('members', 'Cluster members known to this node', 'state', () =>
      named(MEMBER_STATES, this.view.members),
    );
    this.gauge('directory_size', 'Nodes in the directory of this node', () => this.view.directory ?? 0);
    this.gaugeBy('agents', 'Agents hosted on this node', 'state', () =>
      named(AGENT_STATES, this.view.agents),
    );
    this.gauge('disk_full', '1 if the disk is full and writes are refused, otherwise 0', () =>
      live.room.isFull ? 1 : 0,
    );
    this.gauge('disk_stalled', '1 if a write has waited for the disk for 5 s, otherwise 0', () =>
      live.disk.stalledMs === null ? 0 : 1,
    );
    this.count('http_refused', 'HTTP requests rejected because of overload', countRefused);
    if (driver.node.config.manifest.podStorage !== null) this.watchPods();
    if (visitors !== null) this.watchVisitors(visitors);
    this.count('boots', 'Boots of this node', () => live.bootCount);
    this.count('steps', 'State machine steps in this boot', () => driver.steps);
    this.count('inbox_dropped', 'Envelopes dropped because the inbox was full', () => driver.dropped);
    this.count('received', 'Envelopes accepted from other nodes', () => transport.received);
    this.count('journal_entries', 'Steps written to the journal', () => journal.entries);
    this.countBy(
      'refused',
      'Envelopes from other nodes that the transport rejected',
      'reason',
      () => transport.refused,
    );
    this.count('content_served_bytes', 'Bytes of large contents served', () => transport.carrier.servedBytes);
    this.count(
      'content_fetched_bytes',
      'Bytes of large contents downloaded',
      () => transport.carrier.fetchedBytes,
    );
    this.countBy('lies', 'Model chunks that failed verification, by sender', 'node', () => live.lies);
    this.countBy('unsent', 'Outgoing envelopes that were dropped', 'reason', () => transport.unsent);
    this.countBy(
      'undelivered',
      'Undelivered messages from local devices and users',
      'reason',
      () => driver.undelivered,
    );
    this.countBy('turned_away', 'Envelopes that the core rejected', 'reason', () =>
      countRejections(driver.node),
    );
    this.seconds = user === null ? null : this.watchQuestions(user);
    if (user !== null) this.watchMoney(user);
  }

  get contentType(): string {
    return this.registry.contentType;
  }

  async read(): Promise<string> {
    const { node } = this.live.driver;
    this.view = viewOf(node, this.live.names, this.live.driver.readClocks());
    if (node.gateway !== null && recordsOf(node).tariffs.length > 0)
      this.books = await this.bookkeeper.read();
    return this.registry.metrics();
  }

  /** Records a request's latency. */
  observe(seconds: number): void {
    this.seconds?.observe(seconds);
  }

  private watchPods(): void {
    const { driver, names } = this.live;
    const read = (): ReplicaCounts => countReplicas(driver.node, names, driver.readClocks());
    this.gauge('pods_held', 'Pod replicas on this node', () => read().held);
    this.gauge('pods_bytes', 'Bytes of pod replicas on this node', () => read().bytes);
    this.gauge('pods_short', 'Under-replicated pods on this node', () => read().short);
    this.gauge('pods_damaged', 'Replicas with a damaged chunk', () => read().damaged);
    this.gauge('pods_keyless', 'Replicas without a key that this node may have', () => read().keyless);
    this.gauge('pods_behind', 'Pods that this node is still catching up on', () => read().behind);
    this.count('pod_damage', 'Damaged chunks and keys found in this boot', () => this.live.damageFound);
    this.gauge(
      'pods_scrubbed_ratio',
      'Share of the pods that the latest scrubbing pass has verified',
      () => (driver.node.pods && scrubbedShareOf(driver.node, driver.node.pods)) ?? 0,
    );
    this.gauge('pods_deleting', 'Pod deletions that are not yet certified', () => read().deleting);
    this.gaugeBy(
      'pods_missing',
      'Pod hosts that have not confirmed a pending deletion',
      'node',
      () => new Map(read().missing.map((name) => [name, 1])),
    );
  }

  private watchVisitors(visitors: PodRequests): void {
    this.gauge('pod_requests_open', 'Open HTTP pod requests', () => visitors.openCount);
    this.countBy('pod_requests', 'Finished HTTP pod requests', 'outcome', () =>
      withAllOutcomes(visitors.outcomes),
    );
  }

  private watchQuestions(user: GatewayUser): Histogram {
    this.gauge('questions_open', 'Open HTTP inference requests', () => user.openCount);
    this.countBy('questions', 'Finished HTTP inference requests', 'outcome', () =>
      withAllOutcomes(user.outcomes),
    );
    this.countBy('key_refusals', 'Requests refused because of their API key', 'reason', () =>
      keyRefusalsOf(this.live),
    );
    this.countBy(
      'agent_results',
      'Agent step results: first (new), again (identical repeat), other (conflicting repeat)',
      'came',
      () => user.owner.calls.results,
    );
    return new Histogram({
      name: 'watershed_question_seconds',
      help: 'Latency of HTTP inference requests',
      buckets: [0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 60],
      registers: [this.registry],
    });
  }

  /** Billing metrics. They never reveal one person's usage or debt. */
  private watchMoney(user: GatewayUser): void {
    const byClass = 'in a cluster with billing, by class: lifeline, paid, arrears, no account';
    this.countBy('answers', `Served requests ${byClass}`, 'class', () => user.answered);
    this.countBy('refusals', `Failed requests ${byClass}`, 'class', () => user.unanswered);
    this.gauge('accounts_kept', 'Accounts stored on this gateway; each is also stored on one other', () =>
      this.books === null ? 0 : this.books.kept,
    );
    this.gauge('income', 'Charges to the accounts on this gateway, in the currency of the cluster', () => {
      const charged = this.books?.bills.reduce((sum, { entries }) => sum + (entries[0]?.micros ?? 0), 0);
      return (charged ?? 0) / 1_000_000;
    });
  }

  private gauge(name: string, help: string, readValue: () => number): void {
    new Gauge({
      name: `watershed_${name}`,
      help,
      registers: [this.registry],
      collect() {
        this.set(readValue());
      },
    });
  }

  private gaugeBy(name: string, help: string, label: string, readValues: () => Map<string, number>): void {
    new Gauge({
      name: `watershed_${name}`,
      help,
      labelNames: [label],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [value, count] of readValues()) this.set({ [label]: value }, count);
      },
    });
  }

  private count(name: string, help: string, readValue: () => number): void {
    new Counter({
      name: `watershed_${name}_total`,
      help,
      registers: [this.registry],
      collect() {
        this.reset();
        this.inc(readValue());
      },
    });
  }

  private countBy(
    name: string,
    help: string,
    label: string,
    readCounts: () => ReadonlyMap<string, number>,
  ): void {
    new Counter({
      name: `watershed_${name}_total`,
      help,
      labelNames: [label],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [value, count] of readCounts()) this.inc({ [label]: value }, count);
      },
    });
  }
}

function named(names: readonly string[], counts: readonly number[] | null): Map<string, number> {
  return new Map(names.map((name, i) => [name, counts?.[i] ?? 0]));
}

/** Starts every outcome at 0, because `increase` in Prometheus ignores the first sample of a new series. */
function withAllOutcomes(counts: ReadonlyMap<string, number>): Map<string, number> {
  return new Map([...named(ERROR_CODES, null), ...counts]);
}
