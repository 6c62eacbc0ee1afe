/** The memory, rate and chat latency of two hosts while large pods move between them. */
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createWriteStream, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer, type TLSSocket } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { quantile } from '../../core/kernel/quantile.ts';
import { CONTENTS_FOLDER } from '../../live/devices/stored-format.ts';
import { eventually, type Host } from '../../test/live/hosts.ts';
import { Chat, memoryOf, PodCluster, reportOf, seededBytes } from '../../test/live/support/pod-cluster.ts';
import { seedPods } from '../../test/live/support/seeded-pods.ts';
import { AT_HOME } from '../../test/support/pods.ts';
import { rounded } from '../cpu-time.ts';
import { say } from './progress.ts';

const POD_BYTES = 64 * 2 ** 20;
const UPLOADED_POD = 1_000_000;
const PATIENCE_MS = 1_800_000;
/** The chat's duration before the repair, and again after it. */
const BASELINE_MS = 8_000;
const CHAT_PAUSE_MS = 10;

export async function measureTransfers(bytes: number, firstTokenMs: number) {
  const largestBytes = Math.round(Math.min(1, bytes / 5e9) * 2 ** 30);
  const sizes = [largestBytes];
  for (let left = bytes - largestBytes; left > 0; left -= POD_BYTES) sizes.push(Math.min(left, POD_BYTES));
  const cluster = new PodCluster({ storageBytes: Math.max(1e9, 2.5 * bytes), firstTokenMs });
  try {
    await cluster.form(['sender', 'receiver']);
    const [sender, receiver] = cluster.nodes;
    await sleep(5_000);
    const idleMb = cluster.nodes.map((node) => memoryOf(node).residentMb);
    const addedMb = (): number[] => cluster.nodes.map((node, i) => memoryOf(node).peakMb - idleMb[i]);
    await uploadAndDownload(cluster, largestBytes);
    const fileAddedMb = addedMb();

    await Promise.all(cluster.nodes.map((node) => node.stop()));
    await seedPods(cluster, [sender], sizes);
    // Otherwise the first copy would wait for the disk to write the seeded files.
    execFileSync('sync', ['--file-system', sender.folder]);
    say(`seeded ${sizes.length} pods`);
    const scriptS = await copyWithScript(sender, join(cluster.hosts.root, 'copy'), bytes);
    for (const node of cluster.nodes) node.start();
    const hostsS = await timeCopy(receiver, sizes.length);
    const copyAddedMb = addedMb();
    const [hostsMbPerS, scriptMbPerS] = [hostsS, scriptS].map((seconds) => Math.round(bytes / 1e6 / seconds));
    return {
      memory: {
        idleMb,
        fileMb: Math.round(largestBytes / 1e6),
        fileAddedMb,
        copiedMb: bytes / 1e6,
        copyAddedMb,
      },
      copy: { hostsMbPerS, scriptMbPerS, ratio: rounded(scriptS / hostsS) },
      repair: await chatDuringRepair(cluster, sizes.length),
    };
  } catch (error) {
    console.error(cluster.hosts.problems());
    throw error;
  } finally {
    await cluster.close();
  }
}

async function uploadAndDownload(cluster: PodCluster, bytes: number): Promise<void> {
  const { pods } = await cluster.connect();
  const policy = pods.signPolicy(UPLOADED_POD, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true });
  await pods.upload(policy, seededBytes(UPLOADED_POD, bytes));
  say('uploaded the largest file');
  let received = 0;
  for await (const { length } of (await pods.open(UPLOADED_POD)).versions[0].download()) received += length;
  if (received !== bytes) throw new Error(`downloaded ${received} of ${bytes} bytes`);
  say('downloaded it');
  await eventually('the deletion', async () => (await pods.remove(UPLOADED_POD)).isCertified);
}

/** Returns the seconds from the connection until the copy is on disk. */
async function copyWithScript({ folder, ca }: Host, target: string, bytes: number): Promise<number> {
  const [cert, key] = [ca, join(folder, 'users-key.pem')].map((path) => readFileSync(path));
  const server = createServer({ cert, key }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const script = fileURLToPath(new URL('plain-sender.ts', import.meta.url));
  const words = [script, join(folder, CONTENTS_FOLDER), `${(server.address() as AddressInfo).port}`, ca];
  const hash = createHash('sha256');
  async function receive(): Promise<number> {
    const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
    const startMs = performance.now();
    const file = createWriteStream(target, { flush: true, highWaterMark: 8 * 2 ** 20 });
    await pipeline(
      socket.on('data', (piece: Buffer) => hash.update(piece)),
      file,
    );
    return (performance.now() - startMs) / 1_000;
  }
  const sending = promisify(execFile)(process.execPath, ['--import', 'tsx/esm', ...words]);
  const [seconds, { stdout }] = await Promise.all([receive(), sending]).finally(() => server.close());
  if (stdout.trim() !== hash.digest('hex') || statSync(target).size !== bytes)
    throw new Error("the script's copy differs from the pods");
  rmSync(target);
  say(`the script copied them in ${seconds.toFixed(1)} s`);
  return seconds;
}

/** Returns the seconds from the first file in an empty contents folder until the host has all replicas intact. */
async function timeCopy(host: Host, pods: number, onStart = (): void => undefined): Promise<number> {
  const endMs = performance.now() + PATIENCE_MS;
  const waitFor = async (isDone: () => boolean | Promise<boolean>, pollMs: number): Promise<number> => {
    for (; !(await isDone()); await sleep(pollMs))
      if (performance.now() > endMs || host.process!.exitCode !== null)
        throw new Error('the copy has not finished');
    return performance.now();
  };
  const startMs = await waitFor(() => readdirSync(join(host.folder, CONTENTS_FOLDER)).length > 0, 10);
  onStart();
  const isWhole = async (): Promise<boolean> => {
    const counts = (await reportOf(host)).pods;
    return counts?.held === pods && counts.damaged === 0;
  };
  const seconds = ((await waitFor(isWhole, 100)) - startMs) / 1_000;
  say(`the host copied them in ${seconds.toFixed(1)} s`);
  return seconds;
}

async function chatDuringRepair(cluster: PodCluster, pods: number) {
  const receiver = cluster.nodes[1];
  const clients = [await cluster.connect(0), await cluster.connect(1)];
  const chatFor = async (ms: number): Promise<Chat> => {
    const chat = new Chat(clients, CHAT_PAUSE_MS);
    await sleep(ms);
    return chat.stop();
  };
  await cluster.settle();
  // The first requests compile code.
  await chatFor(2_000);
  const before = await chatFor(BASELINE_MS);
  await receiver.stop();
  const contents = join(receiver.folder, CONTENTS_FOLDER);
  for (const name of readdirSync(contents)) rmSync(join(contents, name));
  receiver.start();
  const started: Chat[] = [];
  await timeCopy(receiver, pods, () => started.push(new Chat(clients, CHAT_PAUSE_MS))).finally(() =>
    started.at(0)?.stop(),
  );
  const [during] = started;
  await cluster.settle();
  const after = await chatFor(BASELINE_MS);
  const [idleP95Ms, repairP95Ms] = [[...before.firstTokenMs, ...after.firstTokenMs], during.firstTokenMs].map(
    (times) => rounded(quantile(times, 0.95)),
  );
  const countFailures = ({ failures, wrongAnswers }: Chat): number => failures.length + wrongAnswers.length;
  return {
    idleP95Ms,
    repairP95Ms,
    ratio: rounded(repairP95Ms / idleP95Ms),
    addedMs: rounded(repairP95Ms - idleP95Ms),
    answersDuringRepair: during.firstTokenMs.length,
    failuresDuringRepair: countFailures(during),
    otherFailures: countFailures(before) + countFailures(after),
  };
}
