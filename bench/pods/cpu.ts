/** The CPU time of a client and three hosts per GB of encrypted uploads and downloads, compared with another build. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { readIdentity } from '../../live/base/identity.ts';
import type { connect } from '../../live/client/client.ts';
import type { PodOwner } from '../../live/client/pod-owner.ts';
import { DEFAULT_PERIODS, eventually, Hosts, must, type Host } from '../../test/live/hosts.ts';
import { seededBytes } from '../../test/live/support/pod-cluster.ts';
import { AT_HOME } from '../../test/support/pods.ts';
import { rounded, usedSeconds } from '../cpu-time.ts';
import { say } from './progress.ts';

const PHOTO_BYTES = 4e6;
const WARM_UP_BYTES = 12e6;

export async function measureCpu(bytes: number, otherBuild: string | undefined) {
  const secondsPerGb = await measureBuild(fileURLToPath(new URL('../..', import.meta.url)), bytes);
  if (otherBuild === undefined) return { secondsPerGb };
  const other = await measureBuild(otherBuild, bytes);
  const ratios = Object.entries(secondsPerGb).map(
    ([work, own]) => [work, rounded(own / other[work])] as const,
  );
  return { secondsPerGb, other, ratio: Object.fromEntries(ratios) };
}

async function measureBuild(build: string, bytes: number): Promise<Record<string, number>> {
  const hosts = new Hosts();
  try {
    const nodes: Host[] = [];
    for (const name of ['one', 'two', 'three']) nodes.push(await hosts.init(name, 'gateway,index,pod-host'));
    const pods = await startCluster(hosts, nodes, build);
    const data = await seededBytes(1, bytes).read(0, bytes);
    const pids = [process.pid, ...nodes.map((node) => node.process!.pid!)];
    const costOf = async (work: () => Promise<unknown>): Promise<number> => {
      const before = usedSeconds(pids);
      await work();
      return Math.round((usedSeconds(pids) - before) / (bytes / 1e9));
    };
    await upload(pods, [0], data.subarray(0, WARM_UP_BYTES));
    await download(pods, [0]);
    const photos = Array.from({ length: Math.ceil(bytes / PHOTO_BYTES) }, (_, i) => 2 + i);
    const costs = {
      fileUpload: await costOf(() => upload(pods, [1], data)),
      fileDownload: await costOf(() => download(pods, [1])),
      photoUpload: await costOf(() => upload(pods, photos, data.subarray(0, bytes / photos.length))),
      photoDownload: await costOf(() => download(pods, photos)),
    };
    say(`measured ${build}`);
    return costs;
  } finally {
    await hosts.close();
  }
}

/** Runs the nodes with a build, and returns that build's client. */
async function startCluster(hosts: Hosts, nodes: Host[], build: string): Promise<PodOwner> {
  for (const node of nodes) node.program = resolve(build, 'cli/watershed.js');
  const { keys } = await hosts.form('town', nodes, { set: DEFAULT_PERIODS });
  const [{ gateway, url, ca }] = nodes;
  const key = hosts.key('user');
  await eventually('an account', () =>
    must('ledger', 'subscribe', readIdentity(key).id, ...gateway, '--key', keys[0]),
  );
  const client = (await import(pathToFileURL(resolve(build, 'dist/live/client/client.js')).href)) as {
    connect: typeof connect;
  };
  return (await client.connect({ gateway: url, key, ca: readFileSync(ca, 'utf8') })).pods;
}

/** Ends when every host has the last pod. */
async function upload(pods: PodOwner, numbers: readonly number[], data: Uint8Array): Promise<void> {
  for (const number of numbers)
    await pods.upload(pods.signPolicy(number, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true }), data, {
      file: { name: 'photo.jpg' },
    });
  await eventually('three replicas', async () =>
    (await pods.where(numbers.at(-1)!)).every(({ sizes }) => sizes.length > 0),
  );
}

async function download(pods: PodOwner, numbers: readonly number[]): Promise<void> {
  for (const number of numbers)
    for await (const piece of (await pods.open(number)).versions[0].download()) void piece;
}
