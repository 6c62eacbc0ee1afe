/** The traffic and disk writes of idle hosts with many pods, compared with hosts that have few. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { PodCluster, reportOf } from '../../test/live/support/pod-cluster.ts';
import { seedPods } from '../../test/live/support/seeded-pods.ts';
import { rounded } from '../cpu-time.ts';
import { cpuMsOf } from '../inference/endpoint.ts';
import { say } from './progress.ts';

const FEW_PODS = 5;
const POD_BYTES = 100;
/** The wait after the hosts have compared their pods, for the last acknowledgements. */
const SETTLE_MS = 15_000;

export async function measureIdle(pods: number, seconds: number) {
  const clusters = [FEW_PODS, pods].map(
    () => new PodCluster({ storageBytes: 1e9, set: ['podScrubBytes=0'] }),
  );
  try {
    await fill(clusters[0], FEW_PODS);
    await fill(clusters[1], pods);
    await sleep(SETTLE_MS);
    say(`measuring the idle hosts for ${seconds} s`);
    const before = clusters.map(countersOf);
    await sleep(seconds * 1_000);
    const [few, many] = clusters.map(countersOf).map((after, i) => {
      const rate = (name: keyof typeof after) => (after[name] - before[i][name]) / seconds / 3;
      return {
        receivedBytesPerS: Math.round(rate('received')),
        diskBytesPerS: Math.round(rate('written')),
        percentOfCore: rounded(rate('cpuMs') / 10),
      };
    });
    return {
      pods,
      few,
      many,
      trafficRatio: rounded(many.receivedBytesPerS / few.receivedBytesPerS),
      diskRatio: rounded(many.diskBytesPerS / few.diskBytesPerS),
    };
  } finally {
    for (const cluster of clusters) await cluster.close();
  }
}

async function fill(cluster: PodCluster, pods: number): Promise<void> {
  await cluster.form(['a', 'b', 'c']);
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await seedPods(cluster, cluster.nodes, new Array<number>(pods).fill(POD_BYTES));
  say(`seeded ${pods} pods`);
  for (const node of cluster.nodes) node.start();
  await cluster.settle(600_000);
  for (const node of cluster.nodes)
    if ((await reportOf(node)).pods?.held !== pods)
      throw new Error(`${node.name} has not loaded ${pods} pods`);
  say('the hosts have compared them');
}

/** Returns the totals of all nodes. */
function countersOf({ nodes }: PodCluster) {
  const pids = nodes.map((node) => node.process!.pid!);
  const texts = pids.map((pid) => readFileSync(`/proc/${pid}/io`, 'utf8'));
  const sum = (name: string): number =>
    texts.reduce((total, text) => total + Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(text)![1]), 0);
  return { received: sum('rchar'), written: sum('write_bytes'), cpuMs: cpuMsOf(pids) };
}
