import { type Now } from '../kernel/time.ts';
import { drainReasonOf } from '../membership/affiliation.ts';
import { MAX_MODELS, type Load } from '../schema/manifest.ts';
import type { Node } from './node.ts';
import { managedModels } from '../models/model-host.ts';
import { freeBytes } from '../models/loading.ts';
import type { Compute } from './compute.ts';
import { approvedPinnedModels } from '../models/approval.ts';

export function loadOf(node: Node, now: Now): Load {
  const { compute, config } = node;
  const waiting = compute === null ? 0 : compute.jobs.length - compute.running;
  const reserved = config.models.reduce(
    (sum, model) => (config.installedModels.includes(model.name) ? sum + model.requiredMemoryBytes : sum),
    0,
  );
  const pinned = approvedPinnedModels(config);
  const moving = managedModels(node, now);
  return {
    running: compute?.running ?? 0,
    queued: waiting,
    slots: compute === null ? 0 : config.slots,
    room: compute === null ? 0 : freeCapacity(node, compute),
    serviceUs: compute?.serviceUs ?? 0,
    freeMemoryBytes:
      node.models !== null
        ? freeBytes(node, node.models)
        : Math.max(0, (config.manifest.compute?.gpuMemoryBytes ?? 0) - reserved),
    installedModels: withManaged(pinned, moving.installed),
    loadedModels: withManaged(pinned, moving.loaded),
    draining: drainReasonOf(node) !== null,
  };
}

/** Returns true if a previously reported load is still accurate. Fields fixed by configuration are not compared. */
export function isLoadCurrent(node: Node, load: Load): boolean {
  const { compute } = node;
  if (load.draining !== (drainReasonOf(node) !== null)) return false;
  if (compute === null) return true;
  // Managed models can be installed, removed or withdrawn at any time, so always recompute the load.
  if (node.models !== null) return false;
  const pinned = approvedPinnedModels(node.config);
  if (pinned !== load.installedModels && pinned.join() !== load.installedModels.join()) return false;
  const { running, serviceUs, jobs } = compute;
  return load.running === running && load.queued === jobs.length - running && load.serviceUs === serviceUs;
}

/** Returns the sorted union of the configured (pinned) and the managed model names. */
function withManaged(pinned: readonly string[], moving: readonly string[]): string[] {
  if (moving.length === 0) return pinned as string[];
  const all = new Set([...pinned, ...moving]);
  return [...all].sort((left, right) => (left < right ? -1 : 1)).slice(0, MAX_MODELS);
}

export function freeCapacity(node: Node, compute: Compute): number {
  return Math.max(0, node.config.slots + node.config.queueLimit - compute.jobs.length);
}
