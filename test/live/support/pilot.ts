import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import type { Federation, RunningNode } from '../../../live/pilot/federation.ts';
import { listJournals } from '../../../live/devices/journal-ring.ts';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { replayJournal } from '../../../live/node/replay.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { peeringOf } from '../../sim/support/tiny-scenario.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../sim/scenario/resolved.ts';

/** Short periods, so that sessions and offers spread within a second. */
const QUICK = { heartbeatUs: 300_000, sessionUs: 300_000, offersUs: 500_000 };

/** Lengthens the protocol's timeouts, so that a test about something else does not mistake a slow node for a dead one. */
export function withLongTimeouts(scenario: ResolvedScenario): ResolvedScenario {
  const timeouts = {
    probeUs: 20e6,
    probeTimeoutUs: 10e6,
    silentAfterUs: 60e6,
    sessionSilentUs: 60e6,
    findTimeoutUs: 10e6,
    silenceUs: 10e6,
    podSilenceUs: 30e6,
    podLeaseUs: 60e6,
  };
  return { ...scenario, parameters: { ...scenario.parameters, ...timeouts } };
}

/** A busy test process may reuse a connection before it notices that the node has closed it as idle. */
const NO_KEEP_ALIVE = { connection: 'close' };
/** Default limit on polling. It only ends a test that would otherwise hang. */
const POLL_LIMIT_MS = 55_000;

/** Builds a pilot node. A compute node gets GPU memory and `models`, and a pod host gets storage. */
export function pilotNode(
  name: string,
  region: string,
  types: string[],
  models: string[] = [],
): ResolvedNode {
  return {
    name,
    cluster: name.split('/')[0]!,
    region,
    types,
    claimedTrust: 4,
    // Only an audited host may be a pod's primary (R8.1-2).
    attestedTrust: types.includes('pod-host') ? 4 : 3,
    podStorage: types.includes('pod-host')
      ? { availableBytes: 1e9, maxPodBytes: 16e6, encryption: true }
      : null,
    compute: types.includes('compute') ? { gpuMemoryBytes: 24e9, supportedModels: models } : null,
    installedModels: models,
    slots: 4,
    queueLimit: 16,
    bandwidthBytesPerSecond: 125e6,
    speedPpm: 1_000_000,
  };
}

export function pilotOf(nodes: ResolvedNode[], peerings: [string, string][] = []): ResolvedScenario {
  const clusters = [...new Map(nodes.map(({ cluster, region }) => [cluster, region]))];
  const models = [...new Set(nodes.flatMap(({ installedModels }) => installedModels))];
  return {
    format: 1,
    name: 'pilot',
    about: '',
    seed: 1,
    durationUs: 60_000_000,
    parameters: { ...DEFAULT_PARAMETERS, ...QUICK },
    regions: clusters.map(([label, path]) => ({ path, label, latitude: 0, longitude: 0 })),
    network: {
      oneWayP95Us: clusters.map(() => clusters.map(() => 1_000)),
      fixedPpm: 900_000,
      lossPpm: 0,
      duplicatePpm: 0,
    },
    models: models.map((name) => ({
      name,
      requiredMemoryBytes: 8e9,
      readTokensPerSecond: 8_000,
      writeTokensPerSecond: 60,
    })),
    clusters: clusters.map(([name, region]) => ({ name, label: name, region, exports: ['*'] })),
    nodes,
    peerings: peerings.map(([left, right]) => peeringOf(left, right)),
    workloads: [],
    faults: [],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  };
}

/** The shipped nine-node pilot, with faster discovery, and with us-east attested below its claimed trust. */
export function threeClusters(): ResolvedScenario {
  const file = fileURLToPath(new URL('../../../scenarios/pilot-three-clusters.yaml', import.meta.url));
  const shipped = loadScenario(file);
  return {
    ...shipped,
    parameters: { ...shipped.parameters, ...QUICK },
    nodes: shipped.nodes.map((node) => (node.cluster === 'us-east' ? { ...node, attestedTrust: 3 } : node)),
  };
}

/** Splits journals into many short parts, each of which starts with a snapshot of the node. */
export const SHORT_JOURNALS = { bytes: 1e9, parts: 10_000 };

export function makeFolder(): string {
  return mkdtempSync(join(tmpdir(), 'watershed-live-'));
}

export function removeFolder(folder: string): void {
  rmSync(folder, { recursive: true, force: true });
}

/** The journals of a node, by boot. */
export function journalsOf(node: Pick<RunningNode, 'folder'>): string[] {
  return listJournals(node.folder).map((name) => join(node.folder, name));
}

/** Untyped JSON. Each test asserts the fields that it needs. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type Json = Record<string, any>;

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Json;
}

export async function ask(url: string, body: unknown, headers: Record<string, string> = {}): Promise<Reply> {
  const response = await fetch(`${url}/v1/ask`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...NO_KEEP_ALIVE, ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
  return {
    status: response.status,
    headers: response.headers,
    body: (await response.json()) as Json,
  };
}

/** Reads until the value satisfies the predicate. On timeout, throws with the last value. */
async function poll<T>(
  read: () => T | Promise<T>,
  isDone: (value: T) => boolean,
  { what, pauseMs, withinMs }: { what: string; pauseMs: number; withinMs: number },
): Promise<T> {
  for (const endMs = performance.now() + withinMs; ; await sleep(pauseMs)) {
    const isLast = performance.now() > endMs;
    const value = await read();
    if (isDone(value)) return value;
    if (isLast)
      throw new Error(`waited ${withinMs} ms for ${what}; the last value was ${JSON.stringify(value)}`);
  }
}

/** Repeats a request until the reply satisfies the predicate, because discovery takes a moment. */
export function askUntil(
  url: string,
  body: unknown,
  isHopedFor: (reply: Reply) => boolean,
  withinMs = POLL_LIMIT_MS,
): Promise<Reply> {
  return poll(() => ask(url, body), isHopedFor, { what: String(isHopedFor), pauseMs: 100, withinMs });
}

/** Returns a node's metric, keyed by label value. An unlabelled metric has the key ''. */
export async function readMetric(url: string, name: string): Promise<Record<string, number>> {
  const text = await (await fetch(`${url}/metrics`, { headers: NO_KEEP_ALIVE })).text();
  const lines = text.matchAll(new RegExp(`^watershed_${name}(?:\\{\\w+="([^"]*)"\\})? (\\S+)$`, 'gm'));
  return Object.fromEntries([...lines].map(([, label, value]) => [label ?? '', Number(value)]));
}

/** Polls a metric until the predicate holds on every node, and returns those values. */
export function metricsWhen(
  nodes: readonly RunningNode[],
  name: string,
  isHopedFor: (values: Record<string, number>) => boolean,
  withinMs = POLL_LIMIT_MS,
): Promise<Record<string, number>[]> {
  const read = () => Promise.all(nodes.map(({ url }) => readMetric(url, name)));
  return poll(read, (all) => all.every(isHopedFor), {
    what: `${name}: ${isHopedFor}`,
    pauseMs: 200,
    withinMs,
  });
}

/** Asserts that every journal replays with identical outputs. Call it after all nodes have stopped. */
export function expectReplays({ nodes }: Pick<Federation, 'nodes'>): void {
  for (const node of nodes)
    for (const journal of journalsOf(node)) {
      // A part is empty if its node was killed just after creating it.
      if (!readFileSync(journal, 'utf8').includes('\n')) continue;
      expect(replayJournal(journal).verdict, journal).to.equal('equal');
    }
}

/** Returns the gateway's refusal of a pod or agent call, and fails if the call succeeds. */
export async function refusalOf(asked: Promise<unknown>): Promise<GatewayRefused> {
  try {
    await asked;
  } catch (error) {
    if (error instanceof GatewayRefused) return error;
    throw error;
  }
  return expect.fail('expected a refusal');
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Resolves to true once the condition holds, and rejects on timeout. */
export function until(isSo: () => boolean | Promise<boolean>, withinMs = POLL_LIMIT_MS): Promise<boolean> {
  return poll(isSo, Boolean, { what: String(isSo), pauseMs: 20, withinMs });
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  // A zombie process does not count as alive.
  return !existsSync(`/proc/${pid}/stat`) || readState(pid) !== 'Z';
}

function readState(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]![0]!;
  } catch {
    return 'Z';
  }
}
