import { sign } from '../base/device-calls.ts';
import { runningUs, NEVER_US, type Now } from '../kernel/time.ts';
import type { Node, Step } from './node.ts';
import type { Channel } from '../schema/model-documents.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { isCanaryTurn } from './canary.ts';
import { verdictHash } from './hashes.ts';
import { deleteLocalCopy, isAllowedHere, hasCompleteCopy } from './local-copies.ts';
import {
  hasRunningJob,
  isLoaded,
  isInLoadBackoff,
  preload,
  unload,
  ensureLoaded,
  wouldFit,
  assertNoUnusedLoads,
} from './loading.ts';
import {
  compareTallies,
  nameVersion,
  noteEvidenceNeeded,
  noteRollback,
  noteCopyDeleted,
  noteTrialPassed,
  noteRefused,
  noteVersionSwitch,
  noteWait,
} from './model-notes.ts';
import { currentKey, modelRecordOf, verdictKey } from '../schema/model-record.ts';
import {
  createTally,
  entryOf,
  keysInOrder,
  LOADING,
  stableVersionOf,
  WAIT_CAUSES,
  type ActiveVersion,
  type ModelHost,
  type ModelTally,
  type WaitCause,
} from './model-state.ts';
import { storeModels } from './model-store.ts';
import { choosePull, fitsOnDisk, isPullStalled } from './next-pull.ts';
import { mergeVerdict, spreadVerdict } from './registry.ts';
import { dueRelays } from './relay.ts';
import { mayServeVersion } from './approval.ts';
import { because, type Reason } from '../wording/reason.ts';

/**
 * Canary rollout and rollback (R7.2-1, R7.2-2, R7.2-4).
 *
 * When the publisher's pointer moves, one node tries the new version on its own requests and signs a verdict. After a
 * good verdict the others upgrade. After a bad one they keep their version, and the canary rolls back.
 */

const ROLLOUT_CHECK_US = 1_000_000;

export function createActiveVersion(): ActiveVersion {
  return {
    id: '',
    previous: '',
    isTrial: false,
    sinceUs: 0,
    needsEvidence: false,
    isWanted: true,
    pollUntilUs: 0,
    pollFor: '',
    isOvertaken: false,
    waitUntilUs: 0,
    ahead: [],
    unfit: '',
    wait: null,
  };
}

export function onRolloutAlarm(step: Step, host: ModelHost): void {
  const { node, now } = step;
  if (now.monoUs < host.nextLookUs) return;
  const due = new Set<string>();
  for (const name of keysInOrder(host.currents))
    for (const id of advanceRollout(step, host, name, host.currents.get(name)!)) due.add(id);
  for (const id of dueRelays(step, host)) if (mayStoreCopy(node, host, id, now)) due.add(id);
  choosePull(step, host, [...due], ROLLOUT_CHECK_US);
  for (const name of keysInOrder(host.currents)) reportWait(step, host, name, due);
  const isIdle = host.currents.size === 0 && host.passing.size === 0;
  host.nextLookUs = isIdle ? NEVER_US : now.monoUs + ROLLOUT_CHECK_US;
  sweepLoads(step, host);
  assertNoUnusedLoads(node, host);
  for (const [id, untilUs] of [...host.kept]) if (runningUs(now) >= untilUs) host.kept.delete(id);
}

/** Advances the rollout of one model. Returns the versions to fetch, in order of preference. */
function advanceRollout(
  step: Step,
  host: ModelHost,
  name: string,
  current: ActiveVersion,
): readonly string[] {
  const { node, now } = step;
  if (current.id !== '' && isWithdrawn(host, current.id, now))
    rollBack(step, host, name, current, because('version-withdrawn'));
  else if (current.id !== '' && isBad(host, current.id))
    rollBack(step, host, name, current, because('canary-failed'));
  if (!current.isWanted) return NONE;
  if (current.isTrial) {
    evaluateTrial(step, host, name, current);
    return NONE;
  }
  const pointer = host.registry.channels.get(name);
  noteUnfit(step, host, name, current);
  const target = targetOf(node, host, name, current, now);
  // Reset the canary poll. Otherwise all nodes would try the polled version at once if the publisher released it again.
  if (current.id !== '' && target !== current.pollFor) current.pollFor = '';
  if (pointer === undefined || target === null || target === current.id) {
    settle(step, host, current);
    return NONE;
  }
  // No trial is needed for a first installation, a return to the previous version, or a proven version.
  const isFree = current.id === '' || target === current.previous || isProven(host, pointer, target);
  if (!isFree && !isCanaryTurn(step, name, current, target)) return NONE;
  if (hasCompleteCopy(host, target)) {
    switchTo(step, host, name, target, !isFree);
    return NONE;
  }
  if (blocksUpgrade(step, host, current, target)) {
    // The node keeps its turn as the canary.
    const { pollFor } = current;
    rollBack(step, host, name, current, because('load-failed'));
    current.pollFor = pollFor;
  }
  const { id } = pointer;
  if (current.id !== '' || id === target || !isUsable(node, host, id, now)) return [target];
  // If nothing runs here and no holder of the previous version can be found, use the new one.
  if (!hasCompleteCopy(host, id)) return [target, id];
  if (host.pull?.id !== target || !isPullStalled(host.pull, now.monoUs + ROLLOUT_CHECK_US)) return [target];
  switchTo(step, host, name, id, false);
  return NONE;
}

const NONE: readonly string[] = [];

/** Returns true if the current version fails to load, the previous one serves in its place, and the disk holds no third. */
function blocksUpgrade(
  { node, now }: Step,
  host: ModelHost,
  { id, previous }: ActiveVersion,
  target: string,
): boolean {
  if (!host.setbacks.has(id) || !isLoaded(host, previous) || !hasCompleteCopy(host, previous)) return false;
  return (
    isUsable(node, host, previous, now) &&
    !fitsOnDisk(node, host, target) &&
    fitsOnDisk(node, host, target, [id])
  );
}

/** Reports why the latest release does not run here yet, whenever the cause changes. */
function reportWait(step: Step, host: ModelHost, name: string, due: ReadonlySet<string>): void {
  const current = host.currents.get(name)!;
  const id = stableVersionOf(host, name);
  if (id === null || id === current.id || !current.isWanted) {
    current.wait = null;
    return;
  }
  const found = findWaitCause(step, host, current, id, due.has(id));
  if (found === null) return;
  const cause = WAIT_CAUSES.indexOf(found);
  if (current.wait?.id === id && current.wait.cause === cause) return;
  current.wait = { id, cause };
  noteWait(step, host, name, id, found);
}

function findWaitCause(
  { node, now }: Step,
  host: ModelHost,
  current: ActiveVersion,
  id: string,
  isDue: boolean,
): WaitCause | null {
  if (!isApproved(node, host, id)) return 'release-awaits-approval';
  if (!isUsable(node, host, id, now)) return null;
  if (current.isTrial) return 'release-awaits-trial';
  if (!isDue) return current.pollFor === id && current.isOvertaken ? 'release-awaits-canary' : null;
  const { pull } = host;
  if (pull === null) return 'release-awaits-space';
  if (pull.tries > 1 && pull.holders.length === 0) return pull.id === id ? 'release-awaits-source' : null;
  return pull.id === id ? null : 'release-awaits-download';
}

/** Reports once that the stable version is too large for this node. */
function noteUnfit(step: Step, host: ModelHost, name: string, current: ActiveVersion): void {
  const id = stableVersionOf(host, name);
  if (id === null || id === current.unfit || wouldFit(step.node, entryOf(host, id)!.requiredMemoryBytes))
    return;
  current.unfit = id;
  const why = because('version-exceeds-memory', nameVersion(host, id));
  noteRefused(step, name, step.node.self, why);
}

/** Returns the version that this node should run: the channel's current one, else its previous one, else null. */
export function targetOf(
  node: Node,
  host: ModelHost,
  name: string,
  current: ActiveVersion,
  now: Now,
): string | null {
  const pointer = host.registry.channels.get(name);
  if (pointer === undefined) return null;
  const { id, previous } = pointer;
  const hasPrevious = previous !== '' && isUsable(node, host, previous, now);
  // A node that runs no version yet does not start with one that no canary has tried.
  const isTimely = current.id !== '' || isProven(host, pointer, id) || !hasPrevious;
  if (isTimely && isUsable(node, host, id, now)) return id;
  if (!hasPrevious) return null;
  // If the latest version is bad, a node that missed the previous good one installs that, so all nodes converge
  // (R7.2-2).
  const isGood = host.registry.verdicts.get(previous)?.isGood === true;
  return isGood || !isUsable(node, host, current.id, now) ? previous : null;
}

/** Returns true if a version is allowed here, fits in memory and has no bad verdict. */
export function isUsable(node: Node, host: ModelHost, id: string, now: Now): boolean {
  if (!mayStoreCopy(node, host, id, now) || isBad(host, id) || !isApproved(node, host, id)) return false;
  return wouldFit(node, entryOf(host, id)!.requiredMemoryBytes);
}

/** Applies the operators' decisions (R8.2-3). Once they have approved one version of a model, all others need approval too. */
export function isApproved({ config }: Node, host: ModelHost, id: string): boolean {
  if (!mayServeVersion(config, entryOf(host, id)!.name, id)) return false;
  const versions = config.decided?.versions;
  if (versions === undefined) return true;
  const model = `${entryOf(host, id)!.name}@`;
  const isOfModel = (version: string): boolean => version.startsWith(model);
  return (
    versions.get(`${model}sha256:${id}`) ?? ![...versions].some(([one, mayRun]) => mayRun && isOfModel(one))
  );
}

function mayStoreCopy(node: Node, host: ModelHost, id: string, now: Now): boolean {
  const entry = entryOf(host, id);
  return entry !== null && !isWithdrawn(host, id, now) && isAllowedHere(node, entry);
}

/** Returns true from the withdrawal time that the publisher set. No node serves the version after that (R7.2-2). */
export function isWithdrawn({ registry }: ModelHost, id: string, { wallUs }: Now): boolean {
  const withdrawal = registry.withdrawals.get(id);
  return withdrawal !== undefined && wallUs >= withdrawal.untilWallUs;
}

export function isBad({ registry }: ModelHost, id: string): boolean {
  return registry.verdicts.get(id)?.isGood === false;
}

/** Returns true if a version needs no trial: it is the model's first or previous release, or it has a good verdict. */
function isProven({ registry }: ModelHost, { id: pointed, previous }: Channel, id: string): boolean {
  // Releasing the same version twice in a row does not prove it.
  const wasBefore = id === previous && id !== pointed;
  return previous === '' || wasBefore || registry.verdicts.get(id)?.isGood === true;
}

/** Switches to another version, and keeps the current one for rollback. */
function switchTo(step: Step, host: ModelHost, name: string, id: string, isTrial: boolean): void {
  const current = host.currents.get(name)!;
  noteVersionSwitch(step, host, name, id, isTrial);
  if (current.previous !== '' && current.previous !== id) deleteLocalCopy(step, host, current.previous);
  current.previous = current.id;
  current.id = id;
  current.needsEvidence = false;
  current.isTrial = isTrial;
  current.sinceUs = 0;
  host.tallies.set(id, createTally());
  storeActiveVersion(step, name, current);
  ensureLoaded(step, host, id);
}

export function storeActiveVersion(step: Step, name: string, current: ActiveVersion): void {
  const { id, previous, isTrial, isWanted } = current;
  const record = modelRecordOf({ current: { name, id, previous, isTrial, isWanted } });
  storeModels(step, [{ key: currentKey(name), record }]);
}

/** Rolls back to the previous version if it is still usable, and deletes the abandoned one. */
function rollBack(step: Step, host: ModelHost, name: string, current: ActiveVersion, why: Reason): void {
  const { node, now } = step;
  const { id, previous } = current;
  const isLeft = previous !== '' && hasCompleteCopy(host, previous) && isUsable(node, host, previous, now);
  noteRollback(step, host, name, current, isLeft ? previous : '', why);
  current.id = isLeft ? previous : '';
  // The last canary poll is outdated now. A pending update command for another version stays in effect.
  if (current.pollFor === id || current.waitUntilUs > 0) current.pollFor = '';
  // This may be the region's last guaranteed copy, so keep it until another version runs here (R7.2-1).
  const isKept = !isLeft && !isWithdrawn(host, id, now) && isPromisedHere(node, host, id);
  current.previous = isKept ? id : '';
  current.isTrial = false;
  storeActiveVersion(step, name, current);
  if (!isKept) deleteLocalCopy(step, host, id);
  if (current.id !== '') ensureLoaded(step, host, current.id);
}

function isPromisedHere({ config }: Node, host: ModelHost, id: string): boolean {
  return isRegionAllowed(entryOf(host, id)?.keptIn ?? [], config.manifest.region);
}

/** Handles an unreadable current version by running the previous version until the current one is downloaded again. */
export function onActiveVersionLost(step: Step, host: ModelHost, name: string, current: ActiveVersion): void {
  const left = hasCompleteCopy(host, current.previous) ? current.previous : '';
  noteRollback(step, host, name, current, left, because('chunks-unreadable'));
  current.id = left;
  current.pollFor = '';
  current.previous = '';
  current.isTrial = false;
  storeActiveVersion(step, name, current);
}

/** In the steady state, loads the current version and then deletes the previous one. */
function settle(step: Step, host: ModelHost, current: ActiveVersion): void {
  if (current.id === '') return;
  if (host.loads.every(({ id }) => id !== current.id)) preload(step, host, current);
  if (current.previous === '' || !isLoaded(host, current.id) || hasRunningJob(step.node, current.previous))
    return;
  const name = entryOf(host, current.id)?.name ?? '';
  noteCopyDeleted(
    step,
    host,
    name,
    current.previous,
    because('version-replaced', nameVersion(host, current.id)),
  );
  deleteLocalCopy(step, host, current.previous);
  host.tallies.delete(current.previous);
  current.previous = '';
}

function sweepLoads(step: Step, host: ModelHost): void {
  const running = new Set<string>();
  for (const { id, previous } of host.currents.values()) if (id !== '') running.add(id).add(previous);
  for (const of of [host.tallies, host.setbacks])
    for (const id of [...of.keys()]) if (!running.has(id)) of.delete(id);
  for (const { id } of host.loads.slice())
    if (!running.has(id) && !hasRunningJob(step.node, id)) unload(step, host, id);
}

/** The canary's health check (R7.2-1). After enough jobs or time, it compares failure rate and speed with the old version. */
function evaluateTrial(step: Step, host: ModelHost, name: string, current: ActiveVersion): void {
  const { node, now } = step;
  if (host.signing !== null) return;
  if (!isLoaded(host, current.id)) {
    preload(step, host, current);
    return;
  }
  if (current.sinceUs === 0) current.sinceUs = now.monoUs;
  const { trialJobs, trialUs, trialFailures } = node.config.parameters;
  const tried = host.tallies.get(current.id) ?? NO_JOBS;
  const before = host.tallies.get(current.previous) ?? NO_JOBS;
  const isDue = tried.jobs >= trialJobs || now.monoUs - current.sinceUs >= trialUs;
  const isWorse = isWorseThan(node, tried, before);
  if (!isDue && !(isWorse && tried.failures >= trialFailures)) return;
  if (!isWorse && lacksEvidence(node, host, current.id)) {
    if (!current.needsEvidence) noteEvidenceNeeded(step, host, name, current.id, tried.jobs);
    current.needsEvidence = true;
    return;
  }
  endTrial(step, host, name, current, !isWorse, compareTallies(tried, before));
}

/** A version passes only after this many jobs, or after `trialJobs` if that is fewer. */
const LEAST_EVIDENCE = 20;

export function lacksEvidence({ config }: Node, { tallies }: ModelHost, id: string): boolean {
  const { jobs } = tallies.get(id) ?? NO_JOBS;
  return jobs === 0 || jobs < Math.min(LEAST_EVIDENCE, config.parameters.trialJobs);
}

const NO_JOBS: ModelTally = createTally();

function isWorseThan(node: Node, tried: ModelTally, before: ModelTally): boolean {
  const { trialWorsePpm, trialSlowPpm, trialJobs } = node.config.parameters;
  const sharePpm = ({ jobs, failures }: ModelTally): number =>
    jobs === 0 ? 0 : Math.floor((failures * 1_000_000) / jobs);
  if (sharePpm(tried) > sharePpm(before) + trialWorsePpm) return true;
  // A version that has answered nothing fails, even if the previous one did no better.
  if (tried.jobs > 0 && tried.failures === tried.jobs) return true;
  // With too few requests, a single long answer could fail the speed comparison.
  if (2 * Math.min(tried.jobs - tried.trialRuns, before.jobs - before.trialRuns) < trialJobs) return false;
  // Input and output tokens may differ in cost, so scale the allowed time by whichever count grew more.
  const more = Math.max(
    ratioOf(tried.readTokens, before.readTokens),
    ratioOf(tried.writtenTokens, before.writtenTokens),
  );
  return more > 0 && tried.us * 1_000_000 > before.us * more * trialSlowPpm;
}

function ratioOf(tokens: number, before: number): number {
  return tokens === 0 ? 0 : tokens / before;
}

/** Ends a trial. This node acts on the verdict immediately, and gossips it once it is signed. */
export function endTrial(
  step: Step,
  host: ModelHost,
  name: string,
  current: ActiveVersion,
  isGood: boolean,
  figures: Reason,
): void {
  const terms = { id: current.id, judge: step.node.self, isGood };
  const hash = verdictHash(step.node.pure, terms);
  host.signing = { n: sign(step, 'models', hash), terms };
  current.isTrial = false;
  if (isGood) {
    noteTrialPassed(step, host, name, current.id, figures);
    storeActiveVersion(step, name, current);
  } else rollBack(step, host, name, current, because('canary-failed-here', figures));
}

/** Stores and gossips a signed verdict. Returns false if no verdict is waiting for this signature. */
export function onVerdictSigned(step: Step, host: ModelHost, n: number, signature: string): boolean {
  const { signing } = host;
  if (signing === null || signing.n !== n) return false;
  host.signing = null;
  const verdict = { ...signing.terms, signature };
  if (!mergeVerdict(step.node, host.registry, verdict)) return true;
  storeModels(step, [{ key: verdictKey(verdict.id), record: modelRecordOf({ verdict }) }]);
  spreadVerdict(step, verdict);
  host.nextLookUs = step.now.monoUs;
  return true;
}

/** Returns the version that should serve a request, or null if the model is unavailable here. */
export function versionFor(node: Node, host: ModelHost, model: string, now: Now): string | null {
  const current = host.currents.get(model);
  if (current === undefined || current.id === '') return null;
  const isLoading = host.loads.some(({ id, state }) => id === current.id && state === LOADING);
  const { previous } = current;
  const isLate = isLoading || isInLoadBackoff(host, current.id, now);
  // While the new version is loading, the previous one serves requests.
  if (isLate && previous !== '' && isLoaded(host, previous) && !isWithdrawn(host, previous, now))
    return previous;
  if (isWithdrawn(host, current.id, now) || !hasCompleteCopy(host, current.id)) return null;
  // The node may have less memory than when it installed the version. Requests would then wait until their deadlines.
  if (!wouldFit(node, entryOf(host, current.id)?.requiredMemoryBytes ?? 0)) return null;
  // During the load backoff, refuse requests so that they go to other nodes.
  return isInLoadBackoff(host, current.id, now) ? null : current.id;
}
