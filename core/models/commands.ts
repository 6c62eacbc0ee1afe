/** The operator's model commands: check, pull, update and remove. Each is answered when it completes. */
import { runningUs, type Now } from '../kernel/time.ts';
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { liveMembersOf } from '../membership/members.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { FIND_HOLDERS, MODEL_STATE, REFUSED, type MODEL, type HOLDER } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { reply, send } from '../base/send.ts';
import { coversRegion } from '../schema/regions.ts';
import {
  isRetryable,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  OVERLOADED,
  UNKNOWN_MODEL,
  type ErrorCode,
} from '../schema/outcomes.ts';
import { deleteLocalCopy, isAllowedHere, hasCompleteCopy } from './local-copies.ts';
import { isLoaded, unload, wouldFit } from './loading.ts';
import {
  ORDER_CHECK,
  ORDER_REMOVE,
  ORDER_UPDATE,
  type FindHolders,
  type ModelState,
} from '../schema/model-bodies.ts';
import { entryOf, MAX_WAITING, stableVersionOf, type ActiveVersion, type ModelHost } from './model-state.ts';
import { noteCopyDeleted, noteRefused } from './model-notes.ts';
import { createActiveVersion, isUsable, storeActiveVersion, targetOf } from './rollout.ts';
import { lacksDiskSpace } from './next-pull.ts';
import { because, type Reason } from '../wording/reason.ts';

const RETRY_US = 1_000_000;
/** The time limit for other holders to confirm their copies during a removal. */
const REMOVAL_US = 3_000_000;

export function onModelCommand(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL>): void {
  const { order, model } = envelope.body;
  if (order === ORDER_CHECK) reply(step, envelope, MODEL_STATE, stateOf(host, model));
  else if (order === ORDER_REMOVE) remove(step, host, envelope, model);
  else installOrUpdate(step, host, envelope, model, order === ORDER_UPDATE);
}

function installOrUpdate(
  step: Step,
  host: ModelHost,
  envelope: Envelope<typeof MODEL>,
  model: string,
  isUpdate: boolean,
): void {
  const { node, now } = step;
  const error = findError(node, host, model, now);
  if (error !== null) {
    noteRefused(step, model, envelope.from, error.detail);
    refuse(step, envelope, error.code, error.detail);
    return;
  }

  // The later command wins, so cancel a pending removal of the same model.
  if (host.removal?.name === model) {
    const detail = because('model-redeployed', model);
    replyTo(step, host.removal.owed, REFUSED, refusal(NO_ELIGIBLE_NODE, detail));
    host.removal = null;
  }
  let current = host.currents.get(model);
  if (current === undefined) host.currents.set(model, (current = createActiveVersion()));
  current.isWanted = true;
  storeActiveVersion(step, model, current);
  if (isUpdate) {
    // An update command makes this node try the new version without waiting for a canary.
    current.pollFor = stableVersionOf(host, model)!;
    current.pollUntilUs = now.monoUs;
    current.isOvertaken = false;
    current.waitUntilUs = 0;
  }
  host.nextLookUs = now.monoUs;

  if (host.waiting.length === MAX_WAITING) {
    const { owed } = host.waiting.shift()!;
    replyTo(step, owed, REFUSED, refusal(OVERLOADED, because('model-command-limit')));
  }
  host.waiting.push({
    owed: replyAddressOf(envelope),
    order: envelope.body.order,
    name: model,
  });
}

function findError(
  node: Node,
  host: ModelHost,
  model: string,
  now: Now,
): { code: ErrorCode; detail: Reason } | null {
  const id = stableVersionOf(host, model);
  if (node.compute === null || id === null)
    return {
      code: UNKNOWN_MODEL,
      detail: node.compute === null ? because('not-a-compute-node') : because('model-unreleased', model),
    };
  const entry = entryOf(host, id)!;
  if (!isAllowedHere(node, entry))
    return { code: NO_ELIGIBLE_NODE, detail: because('model-region', model, node.config.manifest.region) };
  if (!wouldFit(node, entry.requiredMemoryBytes))
    return { code: NO_CAPABLE_NODE, detail: because('model-exceeds-memory', model) };
  if (entry.sizeBytes > node.config.modelDiskBytes)
    return { code: NO_CAPABLE_NODE, detail: because('model-exceeds-disk', model) };
  return hasNoUsableVersion(node, host, model, now)
    ? { code: NO_ELIGIBLE_NODE, detail: because('model-unusable', model) }
    : null;
}

/** Returns true if the node runs no version of the model and knows none that it may run. */
function hasNoUsableVersion(node: Node, host: ModelHost, model: string, now: Now): boolean {
  const current = host.currents.get(model) ?? createActiveVersion();
  return current.id === '' && targetOf(node, host, model, current, now) === null;
}

/** Replies to the pending commands that have completed or failed. */
export function answerCommands(step: Step, host: ModelHost): void {
  const { node, now } = step;
  for (const waiting of host.waiting.slice()) {
    const { owed, order, name } = waiting;
    const current = host.currents.get(name);
    const id = stableVersionOf(host, name);
    if (current === undefined || !current.isWanted)
      replyTo(step, owed, REFUSED, refusal(NO_ELIGIBLE_NODE, because('model-removed', name)));
    else if (isDone(host, current, order, id)) replyTo(step, owed, MODEL_STATE, stateOf(host, name));
    else if (order === ORDER_UPDATE && id !== null && !isUsable(node, host, id, now))
      replyTo(step, owed, REFUSED, refusal(NO_CAPABLE_NODE, because('model-rolled-back', name)));
    else if (hasNoUsableVersion(node, host, name, now))
      replyTo(step, owed, REFUSED, refusal(NO_ELIGIBLE_NODE, because('model-withdrawn', name)));
    else if (lacksDiskSpace(node, host, targetOf(node, host, name, current, now) ?? current.id))
      replyTo(step, owed, REFUSED, refusal(NO_CAPABLE_NODE, because('model-disk-space', name)));
    else continue;
    host.waiting.splice(host.waiting.indexOf(waiting), 1);
  }
}

function isDone(
  host: ModelHost,
  { id, isTrial }: ActiveVersion,
  order: number,
  stable: string | null,
): boolean {
  if (id === '' || !hasCompleteCopy(host, id)) return false;
  return order !== ORDER_UPDATE || (id === stable && !isTrial);
}

function stateOf(host: ModelHost, model: string): ModelState {
  const current = host.currents.get(model);
  const describe = (id: string | null) =>
    id === null || id === '' || entryOf(host, id) === null
      ? null
      : { id, version: entryOf(host, id)!.version };
  const installed = describe(current?.id ?? null);
  return {
    model,
    installed,
    latest: describe(stableVersionOf(host, model)),
    isLoaded: installed !== null && isLoaded(host, installed.id),
  };
}

/**
 * Removes a model, unless this is the last copy in a region that is guaranteed one (R7.2-1). Holders that confirm a
 * copy promise to keep it for longer than the removal takes.
 */
function remove(step: Step, host: ModelHost, envelope: Envelope, model: string): void {
  const { node, now } = step;
  const current = host.currents.get(model);
  // A node that runs no version may still store a copy to satisfy its region's guarantee.
  const id = current === undefined ? '' : current.id || current.previous;
  const entry = entryOf(host, id);
  if (current === undefined || entry === null) {
    if (current !== undefined) drop(step, host, model, current);
    reply(step, envelope, MODEL_STATE, stateOf(host, model));
    return;
  }
  if (host.removal !== null) {
    refuse(step, envelope, OVERLOADED, because('removal-in-progress'));
    return;
  }
  if ((host.kept.get(id) ?? 0) > runningUs(now)) {
    refuse(step, envelope, OVERLOADED, because('copy-relied-on'));
    return;
  }

  const { region } = node.config.manifest;
  const open = entry.keptIn.filter((promised) => coversRegion(promised, region));
  if (open.length === 0) {
    drop(step, host, model, current);
    reply(step, envelope, MODEL_STATE, stateOf(host, model));
    return;
  }

  host.removal = { owed: replyAddressOf(envelope), name: model, id, open, untilUs: now.monoUs + REMOVAL_US };
  const body: FindHolders = { id, isToKeep: true, isToPass: false };
  for (const to of liveMembersOf(node, 'compute')) if (to !== node.self) send(step, FIND_HOLDERS, to, body);
}

/** Handles a holder's promise to keep its copy, and completes the removal once all guaranteed regions are covered. */
export function onKeepPromise(step: Step, host: ModelHost, envelope: Envelope<typeof HOLDER>): void {
  const { removal } = host;
  const { id, keeps, region } = envelope.body;
  // A reply to an earlier boot belongs to an earlier removal.
  if (removal === null || !keeps || removal.id !== id || envelope.originBoot !== step.node.bootCount) return;
  removal.open = removal.open.filter((promised) => !coversRegion(promised, region));
  if (removal.open.length > 0) return;
  const { name, owed } = removal;
  const current = host.currents.get(name);
  if (current !== undefined) drop(step, host, name, current);
  host.removal = null;
  replyTo(step, owed, MODEL_STATE, stateOf(host, name));
}

export function onRemovalAlarm(step: Step, host: ModelHost): void {
  const { removal } = host;
  if (removal === null || step.now.monoUs < removal.untilUs) return;
  host.removal = null;
  const detail = because('last-copy', removal.open.join(', '), removal.name);
  noteRefused(step, removal.name, step.node.self, because('model-not-removed', detail));
  replyTo(step, removal.owed, REFUSED, refusal(NO_ELIGIBLE_NODE, detail));
}

function drop(step: Step, host: ModelHost, model: string, current: ActiveVersion): void {
  const { id, previous } = current;
  current.isWanted = false;
  current.isTrial = false;
  current.id = '';
  current.previous = '';
  // A later installation must hold a new canary poll.
  current.pollFor = '';
  storeActiveVersion(step, model, current);
  if (host.pull !== null && entryOf(host, host.pull.id)?.name === model)
    deleteLocalCopy(step, host, host.pull.id);
  for (const one of [id, previous]) {
    if (one === '') continue;
    noteCopyDeleted(step, host, model, one, because('removed-by-operator'));
    deleteLocalCopy(step, host, one);
    unload(step, host, one);
  }
}

function refusal(code: ErrorCode, detail: Reason) {
  return { code, retryAfterUs: isRetryable(code) ? RETRY_US : 0, detail, rejected: [] };
}

function refuse(step: Step, envelope: Envelope, code: ErrorCode, detail: Reason): void {
  reply(step, envelope, REFUSED, refusal(code, detail));
}
