/** The client's CPU time per file for a large library, against one of a tenth of the size. It uses no network. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { podPolicyShape } from '../../core/schema/pod-terms.ts';
import { ephemeralIdentity, hashBytes } from '../../live/base/identity.ts';
import { pathOf } from '../../live/client/file-paths.ts';
import { GatewayCalls } from '../../live/client/gateway-calls.ts';
import { PodCalls } from '../../live/client/pod-calls.ts';
import { groupByPath, selectFrom } from '../../live/client/pod-library.ts';
import { PodListing } from '../../live/client/pod-listing.ts';
import { PodOwner } from '../../live/client/pod-owner.ts';
import { PodRecords } from '../../live/client/pod-records.ts';
import type { PodListEntry } from '../../live/client/pod-responses.ts';
import { AT_HOME } from '../../test/support/pods.ts';
import type { BenchmarkResults } from '../main.ts';

const PAGE = 256;

export async function measureListing(count: number): Promise<BenchmarkResults> {
  const owner = new PodOwner(ephemeralIdentity(), []);
  const calls = new PodCalls(owner.identity, owner.ids, new GatewayCalls(owner.identity, []), 0);
  const entries: PodListEntry[] = [];
  for (let number = 0; number < count; number++) {
    const file = {
      folder: `Photos/${number % 100}`,
      name: `${number}.jpg`,
      sizeBytes: 1,
      sha256: hashBytes(`${number}`),
    };
    const details = await calls.cipher.encrypt(number, file);
    const policy = owner.toJson(podPolicyShape, owner.signPolicy(number, 1, 'eu/fr', AT_HOME));
    const version = {
      wallUs: 1,
      sizeBytes: file.sizeBytes,
      details,
      dot: { host: owner.id, epoch: 1, n: 1 },
      context: [],
    };
    entries.push({ number, policy, deletion: null, versions: [version] });
  }
  const small = await measureSteps(owner, calls, entries.slice(0, Math.ceil(count / 10)));
  const large = await measureSteps(owner, calls, entries);
  const steps = Array.from(large, ([step, us]) => [
    step,
    { usPerFile: Math.round(us), againstTenth: Number((us / small.get(step)!).toFixed(2)) },
  ]);
  return { files: count, ...Object.fromEntries(steps) };
}

async function measureSteps(
  owner: PodOwner,
  calls: PodCalls,
  entries: readonly PodListEntry[],
): Promise<Map<string, number>> {
  const costs = new Map<string, number>();
  async function time<T>(step: string, run: () => T): Promise<Awaited<T>> {
    const before = process.cpuUsage();
    const result = await run();
    const { user, system } = process.cpuUsage(before);
    costs.set(step, (user + system) / entries.length);
    return result;
  }
  const listed = await time('listing', async () => {
    const listing = new PodListing(calls, new Map());
    for (let at = 0; at < entries.length; at += PAGE)
      await listing.add({ pods: entries.slice(at, at + PAGE) });
    return listing.finish([]);
  });
  const pods = listed.map((pod) => ({ ...pod, path: pathOf(pod.file)!, sizeBytes: 1 }));
  const library = { pods, gaps: [], silentHosts: [], erased: new Set<number>(), usedBytes: pods.length };
  await time('selection', () => groupByPath(selectFrom(library, { folders: ['Photos'] }).pods));
  const folder = mkdtempSync(join(tmpdir(), 'library-'));
  try {
    await time('records', () => new PodRecords(folder, owner).heed(pods));
    await time('lookup', () => new PodRecords(folder, owner).find('Photos/0/0.jpg'));
  } finally {
    rmSync(folder, { recursive: true });
  }
  return costs;
}
