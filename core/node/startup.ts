import { DISK, KEYS } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { NEVER_US } from '../kernel/time.ts';
import { hasLeft, restoreAffiliation } from '../membership/affiliation.ts';
import { startDetector } from '../membership/detector.ts';
import { INCARNATIONS, membershipRecordOf } from '../membership/incarnation.ts';
import { restoreIndexNode } from '../directory/persistence.ts';
import { startHeartbeats } from '../membership/announcing.ts';
import { hashManifest } from '../schema/manifest-hash.ts';
import * as models from '../models/model-host.ts';
import * as agents from '../agents/agent-host.ts';
import * as bridges from '../requests/bridge.ts';
import * as indexes from '../directory/index-node.ts';
import * as podHosts from '../pods/host.ts';
import { createPodHost } from '../pods/base/state.ts';
import { restoreWitness } from '../pods/client/witness.ts';
import { isRetryable, NOT_READY } from '../schema/outcomes.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import {
  AFFILIATION_KEY,
  MEMBERSHIP_KEY,
  NODE_KEY,
  recordOf,
  type DiskRecord,
} from '../schema/disk-records.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { forgetFeatures, noteCorruptFeatures, restoreFeature, startFeatures } from './feature-steps.ts';
import * as kinds from '../schema/kinds.ts';
import { LOADING, NO_KNOWN_MEMBERS, READY, SIGNING, STORING, type Node, type Step } from './node-state.ts';
import { countRefusal, REFUSAL_LATE, REFUSAL_STARTING } from '../base/refusals.ts';
import { note, reply, send } from '../base/send.ts';
import { because } from '../wording/reason.ts';
import { KINDS } from './protocol.ts';

/** Node startup: load the disk, store the new version numbers, sign the manifest, then become ready. */

/** Handles an envelope during startup. Device replies advance the startup, requests get NOT_READY, and the rest is dropped. */
export function receiveWhileStarting(step: Step, envelope: Envelope): void {
  const { node, now } = step;
  if (envelope.from >= 0) {
    const isRequest = KINDS[envelope.kind]?.type === 'REQUEST';
    if (isRequest || envelope.kind === kinds.FIND) {
      const retryAfterUs = isRetryable(NOT_READY) ? 1_000_000 : 0;
      reply(step, envelope, kinds.REFUSED, {
        code: NOT_READY,
        retryAfterUs,
        detail: because('starting'),
        rejected: [],
      });
    }
    countRefusal(node, REFUSAL_STARTING);
    return;
  }
  if (envelope.originBoot !== node.bootCount) {
    countRefusal(node, REFUSAL_LATE);
    return;
  }
  if (node.phase === LOADING && envelope.kind === kinds.LOADED) {
    onLoaded(step, envelope.body);
  } else if (node.phase === STORING && envelope.kind === kinds.STORED) {
    // Sign a manifest only once its version number is stored, or a crash could reuse the number for another one (R4-3).
    if (envelope.body.condition !== DISK_FINE) {
      mark('boot-write-failed');
      retryLater(step);
      return;
    }
    node.phase = SIGNING;
    const version = { epoch: node.epoch, version: node.manifestVersion };
    send(step, kinds.SIGN, KEYS, { hash: hashManifest(node, node.config.manifest, version) });
  } else if (node.phase === SIGNING && envelope.kind === kinds.SIGNED) {
    node.signature = envelope.body.signature;
    node.phase = READY;
    if (!hasLeft(node)) startHeartbeats(node, now);
    startDetector(step);
    if (node.index !== null) indexes.startIndexNode(node, node.index, now);
    if (node.bridge !== null) bridges.startBridge(step, node.bridge);
    agents.resumeAgents(step);
    if (node.pods !== null) podHosts.startPods(step, node.pods);
    models.startModels(step);
    startFeatures(step);
    note(step, null, kinds.NOTE_READY, node.self);
  } else countRefusal(node, REFUSAL_LATE);
}

/** Requests the page of disk records after a key; '' starts from the beginning. */
export function load(step: Step, after: string): void {
  if (after === '') forget(step.node);
  send(step, kinds.LOAD, DISK, { after });
}

/** Restores a page of records. If the disk fails partway, loading restarts from the beginning. */
function onLoaded(step: Step, { entries, corrupt, next, condition }: kinds.Loaded): void {
  const { node, now } = step;
  if (condition !== DISK_FINE) {
    retryLater(step);
    return;
  }
  if (node.pods !== null) podHosts.noteCorrupt(node.pods, corrupt);
  noteCorruptFeatures(step, corrupt);
  if (corrupt.length > 0) note(step, null, kinds.NOTE_CORRUPT, node.self);
  for (const { key, record } of entries) restore(step, key, record);
  if (next !== '') {
    load(step, next);
    return;
  }
  // A node with an empty disk takes its epoch from the wall clock, so that it exceeds any epoch used before a wipe.
  if (node.epoch === 0) node.epoch = Math.floor(now.wallUs / 1_000_000);
  node.manifestVersion++;
  node.incarnation += INCARNATIONS;
  node.phase = STORING;
  storeNode(step);
}

/** Discards the state restored by an earlier, incomplete load. */
function forget(node: Node): void {
  node.epoch = 0;
  node.manifestVersion = 0;
  node.agents = null;
  if (node.index !== null) node.index = indexes.createIndexNode();
  if (node.pods !== null) node.pods = createPodHost(node);
  node.models = null;
  forgetFeatures(node);
  node.incarnation = 0;
  node.known = NO_KNOWN_MEMBERS;
  node.affiliation = null;
}

function restore(step: Step, key: string, record: DiskRecord): void {
  const { node, now } = step;
  if (node.index !== null) restoreIndexNode(node, node.index, now, record);
  if (record.model !== null) models.restoreModel(node, record.model);
  if (record.agent !== null && node.compute !== null) agents.restoreAgent(node, record.agent);
  if (node.pods !== null) podHosts.restorePods(node, node.pods, key, record);
  restoreWitness(node, record);
  if (record.feature !== null) restoreFeature(step, key, record);
  if (key === NODE_KEY && record.node !== null) {
    node.epoch = record.node.epoch;
    node.manifestVersion = record.node.manifestVersion;
  } else if (key === MEMBERSHIP_KEY && record.membership !== null) {
    node.incarnation = record.membership.incarnation;
    node.known = [...record.membership.known];
  } else if (key === AFFILIATION_KEY && record.affiliation !== null) {
    restoreAffiliation(node, record.affiliation);
  }
}

/** Stores the counters that must survive a crash. */
function storeNode(step: Step): void {
  const { epoch, manifestVersion } = step.node;
  send(step, kinds.STORE, DISK, {
    writes: [
      { key: NODE_KEY, record: recordOf({ node: { epoch, manifestVersion } }) },
      { key: MEMBERSHIP_KEY, record: membershipRecordOf(step.node) },
    ],
  });
}

const DISK_RETRY_US = 1_000_000;

function retryLater(step: Step): void {
  step.node.retryAtUs = step.now.monoUs + DISK_RETRY_US;
  note(step, null, kinds.NOTE_UNSTORED, step.node.self);
}

export function retryDiskOperation(step: Step): void {
  step.node.retryAtUs = NEVER_US;
  if (step.node.phase === LOADING) load(step, '');
  else storeNode(step);
}
