import { ACCELERATOR } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import type { Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { LOAD_MODEL, UNLOAD_MODEL, type MODEL_LOADED, type MODEL_UNLOADED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { chunksOf, hasCompleteCopy } from './local-copies.ts';
import type { LoadModel } from '../schema/model-bodies.ts';
import { entryOf, LEAVING, LOADED, LOADING, type ActiveVersion, type ModelHost } from './model-state.ts';
import { planLoad, reservableBytes, type Reservation } from './reservations.ts';
import { send } from '../base/send.ts';
import type { Reason } from '../wording/reason.ts';
import { check } from '../kernel/check.ts';

/** The initial and maximum delay of the exponential backoff after a failed load. */
const FIRST_BACKOFF_US = 2_000_000;
const MAX_BACKOFF_US = 600_000_000;

/** Returns true if a version is in the accelerator's memory (R7.2-3). */

export function isLoaded(host: ModelHost, id: string): boolean {
  return host.loads.some((load) => load.id === id && load.state === LOADED);
}

/** Returns true during the backoff after a failed load. */
export function isInLoadBackoff({ setbacks }: ModelHost, id: string, now: Now): boolean {
  return now.monoUs < (setbacks.get(id)?.untilUs ?? 0);
}

const NONE: readonly string[] = [];

/** Starts loading a version if needed. To make room, evicts the least recently used idle versions not in `spared`. */
export function ensureLoaded(step: Step, host: ModelHost, id: string, spared = NONE): void {
  const { node, now } = step;
  const entry = entryOf(host, id);
  const known = host.loads.find((load) => load.id === id);
  if (known !== undefined && known.state !== LEAVING) known.lastUsedUs = now.monoUs;
  if (entry === null || known !== undefined || !hasCompleteCopy(host, id) || isInLoadBackoff(host, id, now))
    return;
  const plan = planLoad(reservationsOf(node, host, spared), mostBytes(node), entry.requiredMemoryBytes);
  if (plan === null) return;
  for (const other of plan.unload) unload(step, host, other);
  if (!plan.isRoom) return;
  const { name, requiredMemoryBytes: memoryBytes } = entry;
  host.loads.push({ id, memoryBytes, state: LOADING, lastUsedUs: now.monoUs });
  check?.('memory-reserved', leavesReserve(node, host), 'loaded models exceed the available memory');
  const body: LoadModel = { id, model: name, memoryBytes, chunks: chunksOf(host, id) };
  send(step, LOAD_MODEL, ACCELERATOR, body);
}

/**
 * Loads a version before any request needs it. Only a version on trial may evict another model, and never one that is
 * on trial or needed by a job. Otherwise models that do not fit together would evict each other forever.
 */
export function preload(step: Step, host: ModelHost, { id, isTrial }: ActiveVersion): void {
  const isTried = (other: ActiveVersion): boolean => other.isTrial && !isLoaded(host, other.id);
  // Do not take the free memory, because it may have been freed for a version on trial.
  if (mark('load-waits', !isTrial && [...host.currents.values()].some(isTried))) return;
  const isAskedFor = (name: string): boolean =>
    step.node.compute?.jobs.some(({ want }) => want.model === name) === true;
  const spared = [...host.currents].flatMap(([name, other]) =>
    !isTrial || other.isTrial || isAskedFor(name) ? other.id : [],
  );
  ensureLoaded(step, host, id, spared);
}

/** Returns true if this much memory would be available after evicting all unpinned models. */
export function wouldFit(node: Node, neededBytes: number): boolean {
  return neededBytes + pinnedBytes(node) <= mostBytes(node);
}

export function unload(step: Step, host: ModelHost, id: string): void {
  const load = host.loads.find((one) => one.id === id);
  if (load === undefined || load.state !== LOADED) return;
  check?.(
    'memory-reserved',
    !hasRunningJob(step.node, id) || host.currents.get(entryOf(host, id)!.name)?.isWanted === false,
    'a model in use is unloaded, although no operator has removed it',
  );
  load.state = LEAVING;
  send(step, UNLOAD_MODEL, ACCELERATOR, { id });
}

/** Handles the accelerator's reply to a load. Returns the error, or '' if there is none. */
export function onModelLoaded(
  node: Node,
  host: ModelHost,
  now: Now,
  envelope: Envelope<typeof MODEL_LOADED>,
): Reason {
  const { id, error, isUnread } = envelope.body;
  const load = host.loads.find((one) => one.id === id && one.state === LOADING);
  if (load === undefined) {
    countRefusal(node, REFUSAL_LATE);
    return '';
  }
  if (error === '') {
    load.state = LOADED;
    host.setbacks.delete(id);
  } else {
    host.loads.splice(host.loads.indexOf(load), 1);
    // Unreadable chunks are fetched again, so this failure needs no backoff.
    if (isUnread) return error;
    const tries = (host.setbacks.get(id)?.tries ?? 0) + 1;
    const restUs = Math.min(MAX_BACKOFF_US, FIRST_BACKOFF_US * 2 ** Math.min(tries - 1, 20));
    host.setbacks.set(id, { tries, untilUs: now.monoUs + restUs });
  }
  return error;
}

export function onModelUnloaded(
  node: Node,
  host: ModelHost,
  envelope: Envelope<typeof MODEL_UNLOADED>,
): void {
  const { id } = envelope.body;
  const load = host.loads.find((one) => one.id === id && one.state === LEAVING);
  if (load === undefined) countRefusal(node, REFUSAL_LATE);
  else host.loads.splice(host.loads.indexOf(load), 1);
}

export function hasRunningJob(node: Node, id: string): boolean {
  return node.compute?.jobs.some((job) => job.isStarted && job.version === id) === true;
}

function reservationsOf(node: Node, { loads }: ModelHost, spared = NONE): Reservation[] {
  const reservations = loads.map(({ id, memoryBytes, state, lastUsedUs }): Reservation => ({
    id,
    memoryBytes,
    isHeld: state === LOADING || hasRunningJob(node, id) || spared.includes(id),
    isLeaving: state === LEAVING,
    lastUsedUs,
  }));
  const memoryBytes = pinnedBytes(node);
  if (memoryBytes > 0)
    reservations.push({ id: '', memoryBytes, isHeld: true, isLeaving: false, lastUsedUs: 0 });
  return reservations;
}

function pinnedBytes({ config }: Node): number {
  let bytes = 0;
  for (const { name, requiredMemoryBytes } of config.models)
    if (config.installedModels.includes(name)) bytes += requiredMemoryBytes;
  return bytes;
}

function mostBytes({ config }: Node): number {
  const { compute } = config.manifest;
  return reservableBytes(compute?.gpuMemoryBytes ?? 0, config.parameters.memoryReservePpm);
}

export function freeBytes(node: Node, host: ModelHost): number {
  let bytes = mostBytes(node);
  for (const { memoryBytes } of reservationsOf(node, host)) bytes -= memoryBytes;
  return Math.max(0, bytes);
}

/** Adds up the memory independently of the reservations, for an assertion. */
function leavesReserve(node: Node, { loads }: ModelHost): boolean {
  const { manifest, parameters } = node.config;
  const allBytes = manifest.compute?.gpuMemoryBytes ?? 0;
  const usedBytes = loads.reduce((sum, { memoryBytes }) => sum + memoryBytes, pinnedBytes(node));
  return allBytes - usedBytes >= (allBytes / 1_000_000) * parameters.memoryReservePpm;
}

export function assertNoUnusedLoads(node: Node, { loads, currents }: ModelHost): void {
  if (check === null) return;
  const needed = [...currents.values()].flatMap(({ id, previous }) => [id, previous]);
  for (const { id, state } of loads)
    check(
      'memory-reserved',
      state !== LOADED || needed.includes(id) || hasRunningJob(node, id),
      'an unused version stays loaded',
    );
}
