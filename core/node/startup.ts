import { DISK, KEYS } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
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
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { forgetFeatures, restoreFeature, startFeatures } from './feature-steps.ts';
import * as kinds from '../schema/kinds.ts';
import { LOADING, NO_KNOWN_MEMBERS, READY, SIGNING, STORING, type Node } from './node-state.ts';
import { countRefusal, REFUSAL_LATE, REFUSAL_STARTING } from '../base/refusals.ts';
import { note, reply, send } from '../base/send.ts';
import { because } from '../wording/reason.ts';

/** Node startup: load the disk, store the new version numbers, sign the manifest, then become ready. */

/** Handles an envelope during startup. Device replies advance the startup, requests get NOT_READY, and the rest is dropped. */
export function receiveWhileStarting(node: Node, now: Now, envelope: Envelope, out: Outbox): void {
  if (envelope.from >= 0) {
    const isRequest = kinds.typeOfKind(envelope.kind) === kinds.typeOfKind(kinds.ASK);
    if (isRequest || envelope.kind === kinds.FIND) {
      const retryAfterUs = isRetryable(NOT_READY) ? 1_000_000 : 0;
      reply(node, out, envelope, kinds.REFUSED, {
        code: NOT_READY,
        retryAfterUs,
        detail: because('starting'),
        struck: [],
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
    onLoaded(node, now, out, envelope.body as kinds.Loaded);
  } else if (node.phase === STORING && envelope.kind === kinds.STORED) {
    // Sign a manifest only once its version number is stored, or a crash could reuse the number for another one (R4-3).
    if ((envelope.body as kinds.Stored).condition !== DISK_FINE) {
      retryLater(node, now, out);
      return;
    }
    node.phase = SIGNING;
    const version = { epoch: node.epoch, version: node.manifestVersion };
    send(node, out, kinds.SIGN, KEYS, { hash: hashManifest(node, node.config.manifest, version) });
  } else if (node.phase === SIGNING && envelope.kind === kinds.SIGNED) {
    node.signature = (envelope.body as kinds.Signed).signature;
    node.phase = READY;
    if (!hasLeft(node)) startHeartbeats(node, now);
    startDetector(node, now, out);
    if (node.index !== null) indexes.startIndexNode(node, node.index, now);
    if (node.bridge !== null) bridges.startBridge(node, node.bridge, now, out);
    agents.resumeAgents(node, now, out);
    if (node.pods !== null) podHosts.startPods(node, node.pods, now, out);
    models.startModels(node, now, out);
    startFeatures(node, now, out);
    note(node, out, null, kinds.NOTE_READY, node.self);
  } else countRefusal(node, REFUSAL_LATE);
}

/** Requests the page of disk records after a key; '' starts from the beginning. */
export function load(node: Node, out: Outbox, after: string): void {
  if (after === '') forget(node);
  send(node, out, kinds.LOAD, DISK, { after });
}

/** Restores a page of records. If the disk fails partway, loading restarts from the beginning. */
function onLoaded(
  node: Node,
  now: Now,
  out: Outbox,
  { entries, corrupt, next, condition }: kinds.Loaded,
): void {
  if (condition !== DISK_FINE) {
    retryLater(node, now, out);
    return;
  }
  if (node.pods !== null) podHosts.noteCorrupt(node.pods, corrupt);
  if (corrupt.length > 0) note(node, out, null, kinds.NOTE_CORRUPT, node.self);
  for (const { key, record } of entries) restore(node, now, out, key, record);
  if (next !== '') {
    load(node, out, next);
    return;
  }
  // A node with an empty disk takes its epoch from the wall clock, so that it exceeds any epoch used before a wipe.
  if (node.epoch === 0) node.epoch = Math.floor(now.wallUs / 1_000_000);
  node.manifestVersion++;
  node.incarnation += INCARNATIONS;
  node.phase = STORING;
  storeNode(node, out);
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

function restore(node: Node, now: Now, out: Outbox, key: string, record: DiskRecord): void {
  if (node.index !== null) restoreIndexNode(node, node.index, now, record);
  if (record.model !== null) models.restoreModel(node, record.model);
  if (record.agent !== null && node.compute !== null) agents.restoreAgent(node, record.agent);
  if (node.pods !== null) podHosts.restorePods(node, node.pods, key, record);
  restoreWitness(node, record);
  if (record.feature !== null) restoreFeature(node, now, out, key, record);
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
function storeNode(node: Node, out: Outbox): void {
  const { epoch, manifestVersion } = node;
  send(node, out, kinds.STORE, DISK, {
    writes: [
      { key: NODE_KEY, record: recordOf({ node: { epoch, manifestVersion } }) },
      { key: MEMBERSHIP_KEY, record: membershipRecordOf(node) },
    ],
  });
}

const DISK_RETRY_US = 1_000_000;

function retryLater(node: Node, now: Now, out: Outbox): void {
  node.retryAtUs = now.monoUs + DISK_RETRY_US;
  note(node, out, null, kinds.NOTE_UNSTORED, node.self);
}

export function retryDiskOperation(node: Node, out: Outbox): void {
  node.retryAtUs = NEVER_US;
  if (node.phase === LOADING) load(node, out, '');
  else storeNode(node, out);
}
