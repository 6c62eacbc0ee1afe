/** The metrics that deploy/alerts.yaml needs. Request, pod and billing metrics are in ../http/metrics.ts. */
import { statfsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Counter, Gauge, type Registry } from 'prom-client';
import { VERSION } from '../../core/node/version.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { countDroppedLines } from '../base/log.ts';
import type { LiveNode } from '../node/live-node.ts';
import { readinessOf } from '../node/readiness.ts';
import { membersOf, partnersOf } from './neighbours.ts';
import { openVotesOf } from './governance-report.ts';
import { probe } from './peer-calls.ts';
import { AREAS } from './problem.ts';
import type { Diagnosis } from './service-check.ts';
import { median } from '../../core/kernel/quantile.ts';
import { rosterOf } from '../node/roster.ts';

const CLOCK_PERIOD_MS = 60_000;
const CLOCK_PEERS = 5;
const DIAGNOSIS_WAIT_MS = 1_000;

type Sample = readonly [value: number, labels?: Record<string, string>];

/** A document or certificate that expires. */
export interface Expiring {
  /** E.g. `the peering with brazil`. */
  readonly what: string;
  readonly untilMs: number;
  /** Only the certificate of the user port has it. */
  readonly lifetimeMs?: number;
}

/** Adds the metrics that exist even while the node has no cluster. */
export function addProcessMetrics(registry: Registry, folder: string, isReady: () => boolean): void {
  const gauge = gaugeIn(registry);
  gauge(
    'watershed_build_info',
    'Always 1; the labels give the releases of Watershed and Node.js',
    ['version', 'nodejs'],
    () => [[1, { version: VERSION, nodejs: process.versions.node }]],
  );
  gauge('watershed_ready', '1 if /readyz reports that the node is ready, otherwise 0', [], () => [
    [Number(isReady())],
  ]);
  const disk = (field: 'bavail' | 'blocks'): Sample[] => {
    const stats = statfsSync(folder);
    return [[stats[field] * stats.bsize]];
  };
  gauge('watershed_disk_free_bytes', "Space available on the file system of the node's folder", [], () =>
    disk('bavail'),
  );
  gauge('watershed_disk_size_bytes', "Size of the file system of the node's folder", [], () =>
    disk('blocks'),
  );
  gauge('process_start_time_seconds', 'Start of the process, in seconds since 1970', [], () => [
    [Math.round(performance.timeOrigin / 1_000)],
  ]);
  gauge('process_resident_memory_bytes', 'Resident memory of the process', [], () => [
    [process.memoryUsage.rss()],
  ]);
  new Counter({
    name: 'watershed_log_lines_dropped_total',
    help: 'Log lines dropped because the log was not read or could not be written',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(countDroppedLines());
    },
  });
  new Counter({
    name: 'process_cpu_seconds_total',
    help: 'User and system CPU time of the process',
    registers: [registry],
    collect() {
      const { user, system } = process.cpuUsage();
      this.reset();
      this.inc((user + system) / 1e6);
    },
  });
}

/** Adds all metrics of this file for a running node. */
export function addHostMetrics(
  registry: Registry,
  live: LiveNode,
  expiring: () => readonly Expiring[],
): void {
  const gauge = gaugeIn(registry);
  const { node } = live.driver;
  addProcessMetrics(registry, live.folder, () => readinessOf(live).isReady);
  gauge(
    'watershed_node_info',
    'Always 1; the labels identify the node',
    ['name', 'cluster', 'region'],
    () => [
      [
        1,
        {
          name: live.config.name,
          cluster: node.config.manifest.cluster,
          region: node.config.manifest.region,
        },
      ],
    ],
  );
  const upstreamsUp = (): Sample[] =>
    [...live.upstreams].map(([model, { health }]) => [Number(health.report.state === 'up'), { model }]);
  gauge('watershed_upstream_up', "1 if the model's upstream is healthy, otherwise 0", ['model'], upstreamsUp);
  gauge(
    'watershed_models_unavailable',
    'Models in node.yaml that are not loaded, or whose upstream is not up',
    [],
    () => [[(live.config.unavailableModels ?? 0) + upstreamsUp().filter(([value]) => value === 0).length]],
  );
  gauge('watershed_members_known', 'Admitted nodes that have not left, including this one', [], () => [
    [Math.max(rosterOf(live).length, readinessOf(live).members.known)],
  ]);
  gauge('watershed_members_reachable', 'Members that this node considers alive, including itself', [], () => [
    [readinessOf(live).members.alive],
  ]);
  gauge(
    'watershed_peering_up',
    '1 if this bridge has a session with the peered cluster, otherwise 0',
    ['partner'],
    () =>
      partnersOf(live).map(({ cluster, bridges }) => [
        Number(bridges.some(({ isUp }) => isUp)),
        { partner: cluster },
      ]),
  );
  gauge(
    'watershed_expiry_timestamp_seconds',
    'When a document or certificate expires, in seconds since 1970',
    ['document'],
    () =>
      expiring().map(({ what, untilMs }) => [
        Math.floor(untilMs / 1_000),
        { document: what.replace(/^the /, '') },
      ]),
  );
  gauge(
    'watershed_certificate_lifetime_seconds',
    'The whole validity period of the certificate that the user port serves',
    [],
    () => expiring().flatMap(({ lifetimeMs }) => (lifetimeMs === undefined ? [] : [[lifetimeMs / 1_000]])),
  );
  gauge(
    'watershed_votes_open',
    'Proposals in the cluster and its council that have not been counted',
    [],
    () => [[openVotesOf(live).length]],
  );
  gauge(
    'watershed_vote_deadline_timestamp_seconds',
    'When voting on an open proposal ends, in seconds since 1970',
    ['proposal', 'track'],
    () =>
      openVotesOf(live).map(({ id, track, closesMs }) => [
        Math.floor(closesMs / 1_000),
        { proposal: id.slice(0, 8), track },
      ]),
  );
  const clock = new ClockOffset(live);
  gauge(
    'watershed_clock_offset_seconds',
    "How far this node's clock is ahead of the median member's, within 0.5 s; NaN until measured",
    [],
    () => [[clock.read()]],
  );
}

/** Exports the diagnosis. If it is slow because a member does not answer, a scrape gets the previous result. */
export function addProblemMetrics(registry: Registry, diagnose: () => Promise<Diagnosis>): void {
  let last: Diagnosis | null = null;
  const read = (): Promise<Diagnosis | null> =>
    Promise.race([
      diagnose().then((found) => (last = found)),
      sleep(DIAGNOSIS_WAIT_MS, last, { ref: false }),
    ]);
  const gauge = gaugeIn(registry);
  gauge('watershed_problems', 'Problems that `node status` reports', ['area', 'severity'], async () => {
    const problems = (await read())?.problems;
    if (problems === undefined) return [];
    return AREAS.flatMap((area) =>
      ['error', 'warning'].map((severity): Sample => [
        problems.filter((one) => one.area === area && one.severity === severity).length,
        { area, severity },
      ]),
    );
  });
  gauge(
    'watershed_model_routed',
    "1 if an ordinary member's request would be routed, otherwise 0",
    ['model'],
    async () =>
      ((await read())?.routes ?? [])
        .filter(({ state }) => state !== 'unknown')
        .map(({ model, state }) => [Number(state === 'routed'), { model }]),
  );
}

function gaugeIn(registry: Registry) {
  return (
    name: string,
    help: string,
    labelNames: string[],
    read: () => Sample[] | Promise<Sample[]>,
  ): void => {
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      async collect() {
        const samples = await read();
        this.reset();
        for (const [value, labels = {}] of samples) this.set(labels, value);
      },
    });
  };
}

/** Compares clocks in the background, and only while the node is scraped. */
class ClockOffset {
  private readonly live: LiveNode;
  private seconds = NaN;
  private nextMs = 0;

  constructor(live: LiveNode) {
    this.live = live;
  }

  read(): number {
    if (performance.now() >= this.nextMs) void this.measure();
    return this.seconds;
  }

  private async measure(): Promise<void> {
    const { live } = this;
    this.nextMs = Infinity;
    const members = membersOf(live).filter(({ isAlive, address }) => isAlive && address !== NO_ADDRESS);
    // Also ask the seeds, because a wrong clock can make every member's certificate look expired.
    const seeds = live.driver.node.config.seeds.flatMap(({ peer, address }) =>
      peer === null || peer === live.driver.node.self ? [] : [{ id: live.ids.idOf(peer), address }],
    );
    const targets = (members.length > 0 ? members : seeds).slice(0, CLOCK_PEERS);
    const probes = await Promise.all(targets.map((target) => probe(live, target, 1)));
    const offsets = probes.flatMap((found) => (found === null ? [] : [found.offsetMs / 1_000]));
    // Include this node's own clock in the median, so that one wrong clock does not raise an alert on every node.
    this.seconds = offsets.length === 0 ? NaN : median(offsets.length % 2 === 0 ? [0, ...offsets] : offsets);
    this.nextMs = performance.now() + (offsets.length === 0 ? 0 : CLOCK_PERIOD_MS);
  }
}
