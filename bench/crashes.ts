/** Kills the nodes of a TLS cluster under load, with and without power cuts, and then audits the pods and the bill. */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { buildSync } from 'esbuild';
import { readIdentity } from '../live/base/identity.ts';
import { createIntegerSampler } from '../sim/engine/seeds.ts';
import { DEFAULT_PERIODS, eventually, Hosts, must, type Host } from '../test/live/hosts.ts';
import { wholeNumber } from './arguments.ts';
import { PodWriter } from './crashes/pod-writer.ts';
import { MODEL, Subscriber } from './crashes/subscriber.ts';
import { SyncedState, type RandomInteger } from './crashes/synced-state.ts';
import type { BenchmarkResults } from './main.ts';

/** Of every five kills, two stop one process, two cut one node's power, and one cuts the power of all nodes. */
const KINDS = ['processKills', 'nodePowerCuts', 'processKills', 'nodePowerCuts', 'clusterPowerCuts'] as const;
const MAX_GAP_MS = 1_000;
const PAUSE_MS = 250;
/** The load continues this long into an outage and then pauses, so that it does not slow the restart on a small machine. */
const OUTAGE_LOAD_MS = 1_000;
/** The limit for a restart, and for the first write and answer after it. */
const PATIENCE_MS = 120_000;
/** Gateways compare their usage records once a minute, and skip records that are less than two minutes old. */
const REPAIR_MS = 300_000;

interface Plan {
  readonly kills: number;
  /** No further kill starts after this long. */
  readonly minutes: number;
  readonly seed: number;
  /** Makes fsync ineffective and retries unsafe, so that the audit must find losses. */
  readonly isControl: boolean;
}

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: {
      kills: { type: 'string', default: '100' },
      seed: { type: 'string', default: '1' },
      minutes: { type: 'string', default: '1440' },
      control: { type: 'boolean', default: false },
    },
  });
  const kills = wholeNumber('--kills', values.kills, 1, 10_000);
  const seed = wholeNumber('--seed', values.seed, 0, 2 ** 31);
  const minutes = wholeNumber('--minutes', values.minutes, 1, 10_000);
  if (process.platform !== 'linux') return { crashes: 'not measured: it needs /proc, which only Linux has' };
  const hosts = new Hosts();
  const stop = new AbortController();
  process.once('SIGINT', () => stop.abort());
  try {
    return await run(hosts, { kills, minutes, seed, isControl: values.control }, stop);
  } catch (error) {
    console.error(hosts.problems());
    throw error;
  } finally {
    stop.abort();
    await hosts.close();
  }
}

async function run(hosts: Hosts, plan: Plan, stop: AbortController): Promise<BenchmarkResults> {
  const { kills, minutes, seed, isControl } = plan;
  const user = readIdentity(hosts.key('user'));
  const nodes = await formCluster(hosts, user.id);
  const urls = nodes.map(({ url }) => url);
  const subscriber = new Subscriber(user, urls, createIntegerSampler(seed, 1));
  const writers = urls.map(
    (_, i) => new PodWriter(user, [...urls.slice(i), ...urls.slice(0, i)], i + 1, i === 0),
  );
  for (const writer of writers) await eventually('a new pod', () => writer.create());
  await eventually('an answer', () => subscriber.ask());

  await Promise.all(nodes.map((node) => node.stop()));
  const state = preloadFileLayer(hosts.root, isControl);
  for (const { folder } of nodes) state.recordAll(folder);
  await restart(nodes);

  const startMs = performance.now();
  const elapsedS = (): number => Math.round((performance.now() - startMs) / 1_000);
  const jobs = [
    () => subscriber.ask(),
    () => subscriber.repeat(),
    ...writers.map((one) => () => one.write()),
  ];
  let quietFromMs = Infinity;
  const load = Promise.all(
    jobs.map(async (job) => {
      for (; !stop.signal.aborted; await sleep(PAUSE_MS)) if (performance.now() < quietFromMs) await job();
    }),
  );
  load.catch(() => stop.abort());
  const countWrites = (): number => writers.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  const awaitProgress = async (): Promise<void> => {
    const writes = countWrites();
    const answers = subscriber.counts.answeredRequests;
    const hasProgressed = (): boolean =>
      countWrites() > writes && subscriber.counts.answeredRequests > answers;
    await eventually('progress after a restart', () => stop.signal.aborted || hasProgressed(), PATIENCE_MS);
  };

  const dice = createIntegerSampler(seed, 0);
  const faults = {
    processKills: 0,
    nodePowerCuts: 0,
    clusterPowerCuts: 0,
    duringSync: 0,
    duringUsageCommit: 0,
    revertedChanges: 0,
  };
  for (let i = 0; i < kills && elapsedS() < 60 * minutes && !stop.signal.aborted; i++) {
    await awaitProgress();
    await sleep(dice(MAX_GAP_MS));
    const kind = KINDS[i % KINDS.length]!;
    const first = nodes[dice(nodes.length - 1)]!;
    const victims = kind === 'clusterPowerCuts' ? nodes : [first];
    checkAlive(nodes);
    if (dice(1) === 0 && (await killDuringSync(first, state, dice))) faults.duringSync++;
    if (existsSync(`${state.trapOf(first.process!.pid!)}.commit`)) faults.duringUsageCommit++;
    await Promise.all(victims.map((node) => node.stop('SIGKILL')));
    // In the control run, a new name with unsynced bytes would only stop the node from starting.
    const survival = dice(1) === 0 || isControl ? null : createIntegerSampler(seed, 2 + i);
    for (const { folder } of kind === 'processKills' ? [] : victims) {
      faults.revertedChanges += state.cutPower(folder, survival);
      state.recordAll(folder);
    }
    faults[kind]++;
    const { answeredRequests } = subscriber.counts;
    console.error(`${elapsedS()} s, kill ${i + 1}: ${countWrites()} writes, ${answeredRequests} answers`);
    quietFromMs = performance.now() + OUTAGE_LOAD_MS;
    await restart(victims);
    quietFromMs = Infinity;
  }
  if (stop.signal.aborted) await load.then(() => stop.signal.throwIfAborted());
  await awaitProgress();
  stop.abort();
  await load;
  const seconds = elapsedS();
  const losses = await audit(writers, subscriber, isControl ? 0 : REPAIR_MS);
  checkAlive(nodes);
  const isClean = losses.lostWrites + losses.lostUsageRecords + losses.billedTwice === 0;
  if (isClean === isControl) process.exitCode = 1;
  const work = { acknowledgedWrites: countWrites(), ...subscriber.counts };
  return { seed, ...faults, ...work, ...losses, seconds, loadAverage: loadavg()[1] };
}

async function formCluster(hosts: Hosts, user: string): Promise<Host[]> {
  const nodes: Host[] = [];
  for (const [name, roles] of Object.entries({ a: 'index', b: 'index', c: 'compute' })) {
    const model = `${MODEL}=${roles.includes('compute') ? 'built-in' : 'remote'}`;
    nodes.push(await hosts.init(name, `gateway,pod-host,${roles}`, '--model', model));
  }
  const { keys } = await hosts.form('bench', nodes, { set: DEFAULT_PERIODS });
  for (const node of nodes) node.trust();
  const operator = [...nodes[0]!.gateway, '--key', keys[0]!];
  await must('ledger', 'tariff', '--fixed', '1EUR', '--lifeline', '20', '--block', '0.01EUR', ...operator);
  await must('ledger', 'subscribe', user, ...operator);
  return nodes;
}

/** Makes the nodes that start from now on record their syncs. The module is compiled once, so that they start quickly. */
function preloadFileLayer(root: string, isControl: boolean): SyncedState {
  const store = join(root, 'synced');
  const outfile = join(root, 'preload.mjs');
  const entryPoints = [fileURLToPath(new URL('crashes/preload.ts', import.meta.url))];
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node', format: 'esm' });
  const source = fileURLToPath(new URL('crashes/native-syncs.c', import.meta.url));
  const library = join(root, 'native-syncs.so');
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, source]);
  process.env['LD_PRELOAD'] = library;
  process.env['NODE_OPTIONS'] = `--import=${pathToFileURL(outfile).href}`;
  process.env['CRASHES_STORE'] = store;
  process.env['CRASHES_CONTROL'] = String(isControl);
  return new SyncedState(store);
}

async function restart(nodes: readonly Host[]): Promise<void> {
  for (const node of nodes) node.start();
  for (const node of nodes) await eventually('a restart', () => node.until(true), PATIENCE_MS);
}

/** Makes a node die between a write and its sync, which a random moment rarely hits. Returns false if it syncs too little. */
async function killDuringSync(node: Host, state: SyncedState, dice: RandomInteger): Promise<boolean> {
  writeFileSync(state.trapOf(node.process!.pid!), String(dice(5)));
  for (let i = 0; i < 400 && isAlive(node); i++) await sleep(5);
  return !isAlive(node);
}

function isAlive({ process: child }: Host): boolean {
  return child?.exitCode === null && child.signalCode === null;
}

function checkAlive(nodes: readonly Host[]): void {
  const dead = nodes.find((node) => !isAlive(node));
  if (dead !== undefined) throw new Error(`node ${dead.name} stopped by itself: ${dead.log.slice(-2_000)}`);
}

/** Reports the worse of the gateways that store the account. Replicas get `repairMs` to catch up. */
async function audit(writers: readonly PodWriter[], subscriber: Subscriber, repairMs: number) {
  for (const endMs = performance.now() + repairMs; ; await sleep(5_000)) {
    const pods = await Promise.all(writers.map((writer) => writer.countLost()));
    const bills = await subscriber.audit();
    if (bills.length === 0) throw new Error('no gateway stores the account');
    const worst = (key: keyof (typeof bills)[number]): number => Math.max(...bills.map((bill) => bill[key]));
    const losses = {
      lostWrites: pods.reduce((sum, lost) => sum + lost, 0),
      lostUsageRecords: worst('lostUsageRecords'),
      billedTwice: worst('billedTwice'),
      billedWithUnknownOutcome: worst('billedWithUnknownOutcome'),
    };
    if (losses.lostWrites + losses.lostUsageRecords === 0 || performance.now() > endMs) return losses;
    console.error(`waiting for repair: ${JSON.stringify({ pods, bills })}`);
  }
}
