import { drawBelow } from '../kernel/rng.ts';
import { mark } from '../kernel/marks.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import type { MODEL_LOADED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { idOfEntry } from './hashes.ts';
import { checkRestored, hasCompleteCopy, restoreLocalCopy } from './local-copies.ts';
import { isLoaded, onModelLoaded, ensureLoaded } from './loading.ts';
import { noteStarted } from './model-notes.ts';
import type { ModelRecord } from '../schema/model-record.ts';
import { createModelHost, createTally, keysInOrder, type ModelHost } from './model-state.ts';
import { onRemovalAlarm, answerCommands } from './commands.ts';
import { keepsRegistry, onRoundAlarm } from './registry.ts';
import {
  createActiveVersion,
  onRolloutAlarm,
  onVerdictSigned,
  endTrial,
  storeActiveVersion,
  versionFor,
} from './rollout.ts';
import { resumeRelays } from './relay.ts';
import { onUploadStored } from './upload.ts';
import { nextPullUs, onPullAlarm, onPullStored } from './transfer.ts';
import { approvedPinnedModels, mayServeVersion } from './approval.ts';
import { discardDamagedCopy } from './verification.ts';
import { because } from '../wording/reason.ts';

/**
 * Model distribution on compute nodes, bridges and gateways. This file dispatches messages and timers.
 *
 * `registry.ts` replicates the publishers' signed documents. A publisher uploads a version to one node (`upload.ts`).
 * Other nodes download it (`transfer.ts`) from holders (`serving.ts`), across clusters through bridges (`relay.ts`).
 * `rollout.ts` and `canary.ts` choose the version to run, `loading.ts` manages accelerator memory, and `commands.ts`
 * handles operator commands.
 */

export function restoreModel(node: Node, record: ModelRecord): void {
  const host = (node.models ??= createModelHost());
  const { registry } = host;
  const { entry, channel, withdrawal, verdict, held, current } = record;
  if (entry !== null) {
    registry.entries.set(idOfEntry(node.pure, entry), entry);
  }
  if (channel !== null) registry.channels.set(channel.name, channel);
  if (withdrawal !== null) registry.withdrawals.set(withdrawal.id, withdrawal);
  if (verdict !== null) registry.verdicts.set(verdict.id, verdict);
  if (held !== null) restoreLocalCopy(host, held);
  if (current !== null) {
    const { name, ...kept } = current;
    host.currents.set(name, { ...createActiveVersion(), ...kept });
  }
}

export function startModels(step: Step): void {
  const { node, now } = step;
  if (!keepsRegistry(node)) {
    node.models = null;
    return;
  }
  const host = (node.models ??= createModelHost());
  checkRestored(node, host);
  resumeRelays(node, host, now);
  for (const name of node.compute === null ? [] : node.config.wantedModels) {
    if (host.currents.has(name)) continue;
    const current = createActiveVersion();
    host.currents.set(name, current);
    storeActiveVersion(step, name, current);
  }
  for (const current of host.currents.values()) {
    // If a crash or disk corruption damaged the current version, fall back to the previous one and fetch it again.
    if (current.id !== '' && !hasCompleteCopy(host, current.id)) {
      mark('model-damaged');
      current.id = hasCompleteCopy(host, current.previous) ? current.previous : '';
      current.previous = '';
      current.isTrial = false;
    }
  }
  for (const name of keysInOrder(host.currents)) noteStarted(step, host, name);
  host.nextLookUs = now.monoUs;
  host.nextRoundUs = now.monoUs + 1 + drawBelow(node.random, 1 << 20);
}

/** Handles a load result. A version on trial that fails to load gets a bad verdict; an unreadable one is fetched again. */
export function onLoadEnded(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL_LOADED>): void {
  if (onModelLoaded(step.node, host, step.now, envelope) === '') return;
  const { id, isUnread } = envelope.body;
  if (isUnread) return discardDamagedCopy(step, host, id);
  for (const [name, current] of host.currents)
    if (current.id === id && current.isTrial && host.signing === null)
      endTrial(step, host, name, current, false, because('load-failed'));
}

/** Handles the disk's reply. Only pulls and uploads wait for their writes. */
export function onModelStored(step: Step, n: number, condition: number): void {
  const host = step.node.models!;
  if (!onPullStored(step, host, n, condition)) onUploadStored(step, host, n, condition);
}

/** Handles the signature for a verdict. Returns false if no verdict is waiting for it. */
export function onModelSigned(step: Step, n: number, signature: string): boolean {
  return onVerdictSigned(step, step.node.models!, n, signature);
}

export function onModelsAlarm(step: Step): void {
  const host = step.node.models;
  if (host === null) return;
  onRoundAlarm(step, host);
  onRemovalAlarm(step, host);
  onPullAlarm(step, host);
  onRolloutAlarm(step, host);
  answerCommands(step, host);
}

export function nextModelsUs(node: Node): number {
  const host = node.models;
  if (host === null) return NEVER_US;
  const nextUs = Math.min(host.nextRoundUs, host.nextLookUs, nextPullUs(host));
  return host.removal === null ? nextUs : Math.min(nextUs, host.removal.untilUs);
}

/** Returns the version to run for a model: '' for a pinned model, or null if the model is unavailable. */
export function findVersion(node: Node, model: string, now: Now): string | null {
  if (node.config.installedModels.includes(model))
    return approvedPinnedModels(node.config).includes(model) ? '' : null;
  return node.models === null ? null : approvedVersionFor(node, node.models, model, now);
}

function approvedVersionFor(node: Node, host: ModelHost, model: string, now: Now): string | null {
  const id = versionFor(node, host, model, now);
  return id !== null && mayServeVersion(node.config, model, id) ? id : null;
}

/** Returns true if the version is loaded. Otherwise it starts loading the version as soon as there is room. */
export function isReadyToRun(step: Step, id: string): boolean {
  if (id === '') return true;
  const host = step.node.models!;
  ensureLoaded(step, host, id);
  return isLoaded(host, id);
}

/** Records a job's result for the health check. A failed job contributes no time or tokens. */
export function countJob(
  node: Node,
  id: string,
  isGood: boolean,
  us: number,
  readTokens: number,
  writtenTokens: number,
): void {
  if (id === '' || node.models === null) return;
  const tally = node.models.tallies.get(id) ?? createTally();
  tally.jobs++;
  if (isGood) {
    tally.us += us;
    tally.readTokens += readTokens;
    tally.writtenTokens += writtenTokens;
  } else tally.failures++;
  node.models.tallies.set(id, tally);
}

const NO_NAMES: readonly string[] = [];

/** Returns the sorted names of the managed (unpinned) models that are installed here, and of those that are loaded. */
export function managedModels(
  node: Node,
  now: Now,
): { installed: readonly string[]; loaded: readonly string[] } {
  const host = node.models;
  if (host === null || host.currents.size === 0) return { installed: NO_NAMES, loaded: NO_NAMES };
  const installed: string[] = [];
  const loaded: string[] = [];
  for (const name of keysInOrder(host.currents)) {
    const id = approvedVersionFor(node, host, name, now);
    if (id === null) continue;
    installed.push(name);
    if (isLoaded(host, id)) loaded.push(name);
  }
  return { installed, loaded };
}
