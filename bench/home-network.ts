/** Transfer rates, chat latency, reconnection and idle traffic in the cluster of docs/guides/home-networks.md. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { quantile } from '../core/kernel/quantile.ts';
import { CHAT_INTERVAL_MS, errorsOf, type Chat } from '../test/live/homes/chats.ts';
import { writeModel, writePhotos } from '../test/live/homes/files.ts';
import { canBuildHomes, DOWNLINK_MBIT, SERVER_ADDRESS, UPLINK_MBIT } from '../test/live/homes/network.ts';
import { HomePilot, HOSTS, stepsOf } from '../test/live/homes/pilot.ts';
import { oneOf, wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';

const PARTS = ['idle', 'nat', 'chat', 'files'] as const;
const MONTH_SECONDS = 30 * 86_400;
const COPY_MBIT = 4;

const round = (value: number): number => Number(value.toFixed(2));
const mbitOf = (bytes: number, seconds: number): number => (bytes * 8) / 1e6 / seconds;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const options = {
    only: { type: 'string', default: PARTS.join(',') },
    photos: { type: 'string', default: '100' },
    megabytes: { type: 'string', default: '30' },
    seconds: { type: 'string', default: '60' },
  } as const;
  const { values } = parseArgs({ args, options });
  const parts = values.only.split(',').map((part) => oneOf('--only', part, PARTS));
  const photos = wholeNumber('--photos', values.photos, 1, 2_000);
  const fileBytes = wholeNumber('--megabytes', values.megabytes, 1, 900) * 1e6;
  const seconds = wholeNumber('--seconds', values.seconds, 10, 1_800);
  if (!canBuildHomes())
    throw new Error('run this benchmark as root on Linux, with iproute2, nftables, conntrack and Python');
  const pilot = new HomePilot();
  const measurements = {
    idle: () => measureIdleTraffic(pilot, seconds),
    nat: () => measureDroppedEntries(pilot, seconds),
    chat: () => measureFirstTokens(pilot, seconds),
    files: () => measureFiles(pilot, fileBytes, photos),
  };
  try {
    console.error('forming the cluster');
    await pilot.start();
    const results: BenchmarkResults = {};
    for (const part of parts) {
      results[part] = await measurements[part]();
      console.error(`measured ${part}: ${JSON.stringify(results[part])}`);
    }
    return results;
  } finally {
    await pilot.machines.close();
  }
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

async function measureIdleTraffic({ network }: HomePilot, seconds: number): Promise<BenchmarkResults> {
  // Gossip about the new members ends first.
  await sleep(15_000);
  const before = HOSTS.map((host) => network.countBytes(host));
  await sleep(seconds * 1_000);
  const monthlyGB = (bytes: number): number => round(((bytes / seconds) * MONTH_SECONDS) / 1e9);
  return Object.fromEntries(
    HOSTS.map((host, i) => {
      const { sent, received } = network.countBytes(host);
      return [
        host,
        { sentGB: monthlyGB(sent - before[i].sent), receivedGB: monthlyGB(received - before[i].received) },
      ];
    }),
  );
}

async function measureDroppedEntries(pilot: HomePilot, seconds: number): Promise<BenchmarkResults[]> {
  const results: BenchmarkResults[] = [];
  while (results.length < 3) {
    let droppedMs = 0;
    const chats = await pilot.chatDuring(['Vic'], () => {
      pilot.network.dropNatEntries('Desktop');
      droppedMs = Date.now();
      return sleep(seconds * 1_000);
    });
    const failed = chats.filter(({ error }) => error !== null);
    const recoveredMs = Math.max(droppedMs, ...failed.map(({ startedMs }) => startedMs + CHAT_INTERVAL_MS));
    results.push({
      failed: failed.length,
      failingSeconds: round((recoveredMs - droppedMs) / 1_000),
      slowestFirstTokenMs: Math.max(...chats.map(({ firstTokenMs }) => firstTokenMs ?? 0)),
    });
    await pilot.waitUntilHealthy();
  }
  return results;
}

async function measureFirstTokens(pilot: HomePilot, seconds: number): Promise<BenchmarkResults> {
  // Cellar sends no files here, so Desktop gets the home's whole allowance.
  await pilot.restart('Desktop', [
    `sed -i 's|^uploadRate: .*|uploadRate: ${COPY_MBIT}Mbit/s|' "$DIR/node.yaml"`,
    'watershed node start "$DIR"',
  ]);
  const [publish, pull] = stepsOf('Copy a model');
  const bytes = (seconds * COPY_MBIT * 1e6) / 8;
  writeModel(pilot.machines.path('Ann', 'my-model'), bytes);
  await pilot.run(publish);
  let copySeconds = 0;
  const idle = summarise(await pilot.chatDuring(['Vic'], () => sleep(seconds * 1_000)));
  const copying = summarise(
    await pilot.chatDuring(['Vic'], async () => (copySeconds = await secondsOf(() => pilot.run(pull)))),
  );
  return {
    idle,
    copying,
    p95Ratio: round(copying.p95Ms / idle.p95Ms),
    copyMbit: round(mbitOf(bytes, copySeconds)),
  };
}

function summarise(chats: readonly Chat[]) {
  // The first chat includes the TLS handshake.
  const times = chats.slice(1).map(({ firstTokenMs }) => firstTokenMs ?? Infinity);
  return {
    chats: chats.length,
    failed: errorsOf(chats).length,
    p50Ms: quantile(times, 0.5),
    p95Ms: quantile(times, 0.95),
  };
}

async function measureFiles(pilot: HomePilot, fileBytes: number, photos: number): Promise<BenchmarkResults> {
  const { machines, network } = pilot;
  const folders = {
    file: [fileBytes],
    photos: Array.from({ length: photos }, (_, i) => (1 + (i % 3)) * 1e6),
  };
  const startTcp = (machine: string, mode: string) =>
    pilot.startProgram(machine, `bench/plain-tcp.ts ${mode} ${SERVER_ADDRESS} ${fileBytes}`);
  for (const [name, sizes] of Object.entries(folders)) writePhotos(machines.path('Uma', name), sizes);
  await startTcp('Server', 'serve');
  network.setDownlink('Uma', UPLINK_MBIT);
  const results: BenchmarkResults = {};
  for (const direction of ['upload', 'download']) {
    const tcp = await startTcp('Uma', direction);
    if ((await tcp.ended) !== 0) throw new Error(tcp.output);
    const tcpMbit = mbitOf(fileBytes, Number(tcp.out));
    const figures: BenchmarkResults = { tcpMbit: round(tcpMbit) };
    for (const [name, sizes] of Object.entries(folders)) {
      const rest = direction === 'upload' ? '--home eu/fr' : `copy/${name}`;
      const seconds = await secondsOf(() =>
        machines.run('Uma', `watershed pod ${direction}-folder ${name} ${rest}`),
      );
      const bytes = sizes.reduce((sum, size) => sum + size);
      figures[`${name}Ratio`] = round(mbitOf(bytes, seconds) / tcpMbit);
      console.error(`${direction}: ${JSON.stringify(figures)}`);
    }
    results[direction] = figures;
  }
  network.setDownlink('Uma', DOWNLINK_MBIT);
  await machines.run('Uma', 'diff -r file copy/file && diff -r photos copy/photos');
  return results;
}
