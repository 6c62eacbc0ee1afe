import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { DEFAULT_PARAMETERS } from '../core/schema/parameters.ts';
import { recordOf } from '../core/schema/disk-records.ts';
import { EMPTY_CONSENT_LOG } from '../core/schema/consent-documents.ts';
import { compilePolicy, type DataLocationPolicy } from '../core/schema/location-policy.ts';
import { podIdOf, policyHash } from '../core/schema/pod-documents.ts';
import type { PodPolicy } from '../core/schema/pod-terms.ts';
import { rankHosts } from '../core/pods/base/placement.ts';
import {
  KNOWN_HOSTS_KEY,
  EMPTY_COPY,
  metadataKey,
  podKey,
  type PodCopy,
} from '../core/schema/pod-records.ts';
import { WALL_EPOCH_US } from '../sim/base/clocks.ts';
import type { Machine } from '../sim/world/machine.ts';
import type { ResolvedNode, ResolvedScenario } from '../sim/scenario/resolved.ts';
import { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';
import { cpuSecondsOf, rounded } from './cpu-time.ts';

const SECOND_US = 1_000_000;
const HOSTS = 10;
const COPIES = DEFAULT_PARAMETERS.podCopies;
/** The regions of each cluster's hosts. The second region fails. */
const REGIONS = ['eu/fr', 'eu/de', 'eu/nl'];
const LOST = 1;
/** Time by which every host has loaded its disk and every replica is in place. */
const SETTLED_US = 40 * SECOND_US;
/** Time limit for detecting the lost hosts and repairing their replicas. */
const MOST_US = SETTLED_US + 300 * SECOND_US;

const POLICY: DataLocationPolicy = {
  allowedRegions: ['eu'],
  requiredRegion: null,
  crossBorderAllowed: true,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};

const OPTIONS = {
  pods: { type: 'string', default: '100000' },
  nodes: { type: 'string', default: '1000' },
} as const;

/** Returns clusters of ten pod hosts in three regions. All hosts of one region fail permanently. */
function podScenario(nodes: number): ResolvedScenario {
  const clusters = Array.from({ length: nodes / HOSTS }, (_, i) => `cluster-${i}`);
  const members = clusters.flatMap((cluster) => Array.from({ length: HOSTS }, (_, i) => hostOf(cluster, i)));
  const lost = members.filter(({ region }) => region === REGIONS[LOST]).map(({ name }) => name);
  const far = (i: number, j: number): number => (i === j ? 1_000 : 8_000);
  return {
    format: 1,
    name: `pods-${nodes}`,
    about: '',
    seed: 1,
    durationUs: MOST_US,
    parameters: DEFAULT_PARAMETERS,
    regions: REGIONS.map((path) => ({ path, label: path, latitude: 0, longitude: 0 })),
    network: {
      oneWayP95Us: REGIONS.map((_, i) => REGIONS.map((_, j) => far(i, j))),
      fixedPpm: 900_000,
      lossPpm: 0,
      duplicatePpm: 0,
    },
    models: [],
    clusters: clusters.map((name) => ({ name, label: name, region: 'eu', exports: [] })),
    nodes: members,
    peerings: [],
    workloads: [],
    faults: [{ kind: 'crash', nodes: lost, atUs: SETTLED_US, untilUs: null }],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [], eventually: [], levels: [] },
  };
}

function hostOf(cluster: string, i: number): ResolvedNode {
  return {
    name: `${cluster}/host-${i}`,
    cluster,
    region: REGIONS[i % REGIONS.length],
    types: i === 0 ? ['pod-host', 'index'] : ['pod-host'],
    claimedTrust: 4,
    attestedTrust: 4,
    podStorage: { availableBytes: 1e12, maxPodBytes: 1e9, encryption: true },
    compute: null,
    installedModels: [],
    slots: 0,
    queueLimit: 0,
    bandwidthBytesPerSecond: 125_000_000,
    speedPpm: 1_000_000,
  };
}

/** Writes a pod directly to its cluster's disks: metadata on every host, and a replica on three. */
function placePod(world: World, hosts: readonly Machine[], number: number): string {
  const [{ node, peer: owner }] = hosts;
  const { pure } = node;
  const pod = podIdOf(pure, owner, number);
  const terms = {
    owner,
    number,
    version: 1,
    homeRegion: 'eu/fr',
    policy: POLICY,
    sinceWallUs: WALL_EPOCH_US,
  };
  const policy = {
    terms,
    signature: world.identities.mint(owner, policyHash(pure, terms as PodPolicy['terms'])),
  };
  const metadata = recordOf({ podLaw: { pod, policy, deletion: null, book: EMPTY_CONSENT_LOG } as never });
  for (const { platter } of hosts) platter.records.set(metadataKey(pod), metadata);
  const places = hosts.map(({ peer, spec: { region } }) => ({ peer, region, level: 4, seals: true }));
  const holders = rankHosts(node, pod, places).slice(0, COPIES);
  const hash = `content of ${pod}`;
  const request = { writer: owner, writerBoot: 1, n: number };
  const version = {
    content: { hash, sizeBytes: 10_000, keyId: 0 },
    dot: { host: holders[0].peer, epoch: 1, n: number },
    context: [],
    ...request,
    wallUs: WALL_EPOCH_US,
  };
  const copy: PodCopy = { ...EMPTY_COPY, versions: [version], recent: [request] };
  const record = recordOf({ pod: { pod, copy } as never });
  for (const { peer, platter } of hosts)
    if (holders.some((holder) => holder.peer === peer)) {
      platter.records.set(podKey(pod), record);
      platter.contents.set(hash, 1);
    }
  return hash;
}

/** Measures the CPU time to restore three replicas of each surviving pod after a region is lost. */
export function measure(args: string[]): BenchmarkResults {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (globalThis.gc === undefined) return inProcess(args);
  const pods = Number(values.pods);
  const nodes = Number(values.nodes);
  if (!(nodes >= HOSTS) || nodes % HOSTS !== 0)
    throw new Error(`--nodes is ${values.nodes}, but must be a multiple of ${HOSTS}, e.g. 100 or 1000`);
  if (!(pods >= 1)) throw new Error(`--pods is ${values.pods}, but must be at least 1`);
  compilePolicy('eu/fr', POLICY);
  const world = new World(podScenario(nodes));
  const clusters = world.scenario.clusters.map((_, i) =>
    world.machines.filter(({ cluster }) => cluster === i),
  );
  for (const hosts of clusters) {
    const circle = {
      hosts: hosts.map(({ peer }) => peer),
      seenWallUs: WALL_EPOCH_US,
      removals: null,
      majority: null,
    };
    for (const { platter } of hosts) platter.records.set(KNOWN_HOSTS_KEY, recordOf({ circle }));
  }
  const placed = Array.from({ length: pods }, (_, i) => {
    const hosts = clusters[i % clusters.length];
    return { hosts, hash: placePod(world, hosts, i + 1) };
  });
  const isWhole = ({ hosts, hash }: (typeof placed)[number]): boolean =>
    hosts.filter(({ isUp, platter }) => isUp && platter.contents.has(hash)).length >= COPIES;
  world.start();
  const startingS = cpuSecondsOf(() => world.run(SETTLED_US));
  const before = world.events;
  // Replicas may be anywhere in `eu`, so some pods have all three in the failed region and cannot be repaired.
  const kept = placed.filter(({ hosts, hash }) =>
    hosts.some(({ spec: { region }, platter }) => region !== REGIONS[LOST] && platter.contents.has(hash)),
  );
  let hit = -1;
  let whole = 0;
  const repairS = cpuSecondsOf(() => {
    for (let nowUs = SETTLED_US + SECOND_US; nowUs <= MOST_US && whole < kept.length; nowUs += SECOND_US) {
      world.run(nowUs);
      whole = kept.filter(isWhole).length;
      if (hit < 0) hit = kept.length - whole;
    }
  });
  globalThis.gc();
  return {
    benchmark: 'region-loss',
    pods,
    nodes,
    podsHit: hit,
    podsLost: pods - kept.length,
    podsLeft: kept.length - whole,
    startingS: rounded(startingS, 3),
    repairS: rounded(repairS, 3),
    simulatedS: (world.nowUs - SETTLED_US) / SECOND_US,
    events: world.events - before,
    rssMb: Math.round(process.memoryUsage().rss / 2 ** 20),
    digest: world.digest(),
  };
}

function inProcess(args: string[]): BenchmarkResults {
  const main = fileURLToPath(new URL('./main.ts', import.meta.url));
  const flags = ['--expose-gc', '--max-old-space-size=12000', '--import', 'tsx/esm'];
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [...flags, main, 'region-loss', ...args, '--json'],
    {
      encoding: 'utf8',
      cwd: fileURLToPath(new URL('..', import.meta.url)),
    },
  );
  if (status !== 0) throw new Error(stderr);
  return JSON.parse(stdout) as BenchmarkResults;
}
