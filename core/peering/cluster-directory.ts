import { NOBODY, type Peer } from '../kernel/peers.ts';
import { NEVER_US, SECOND_US, type Now } from '../kernel/time.ts';
import { CLUSTER_NEWS, MAX_NEWS, type ClusterNews, type NewsItem } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FORGED, REFUSAL_FULL } from '../base/refusals.ts';
import { integer, list, peer, record, shared, table, text, type Of } from '../kernel/shape.ts';
import { noteDiscovered, send } from '../base/send.ts';
import { genesisHash } from '../trust/genesis.ts';
import { clusterRecordShape, type ClusterRecord } from '../schema/border-documents.ts';
import { findRecordError } from './cluster-record.ts';
import { compareVersions } from '../schema/manifest.ts';

/** A discovered cluster. Discovery grants no trust; see `agreements.ts` (R5.1-5). */
const discoveredShape = record({
  record: shared(clusterRecordShape),
  /** The peer that sent the record (or this node), and the number of hops that it has travelled. */
  source: peer,
  hops: integer,
  /** The time of receipt, and the record's age at that time as reported by the sender. */
  heardUs: integer,
  ageUs: integer,
});
export type DiscoveredCluster = Of<typeof discoveredShape>;

export const clusterDirectoryShape = record({
  /** Keyed by the hash of the genesis record. */
  entries: table(text(128), discoveredShape),
  /** The keys of the records that await forwarding, oldest first. */
  news: list(text(128), 65_536),
  nextNewsUs: integer,
  nextRoundUs: integer,
  /** The start offset of the next round, if the records do not fit into one round. */
  roundFrom: integer,
  /** The rate limiter: signature checks per sender in the current second. All unknown senders share one budget. */
  checks: table(peer, integer),
  checksSinceUs: integer,
});
export type ClusterDirectory = Of<typeof clusterDirectoryShape>;

/** The maximum number of records sent to each receiver in one round or batch. */
const MAX_ROUND = 4 * MAX_NEWS;
const OLD_US = 1e12;

export function createClusterDirectory(): ClusterDirectory {
  return {
    entries: new Map(),
    news: [],
    nextNewsUs: NEVER_US,
    nextRoundUs: NEVER_US,
    roundFrom: 0,
    checks: new Map(),
    checksSinceUs: 0,
  };
}

/** Lists the bridge's own cluster record, at start-up or after a change. A round that is already scheduled keeps its time. */
export function listOwnCluster(node: Node, directory: ClusterDirectory, own: string, now: Now): void {
  const { record, parameters } = node.config;
  if (record === null) return;
  directory.entries.set(own, { record, source: node.self, hops: 0, heardUs: now.monoUs, ageUs: 0 });
  directory.nextRoundUs = Math.min(directory.nextRoundUs, now.monoUs + parameters.clusterRoundUs);
}

export interface MergeContext {
  readonly own: string;
  /** Returns true if the sender is one of this bridge's gossip targets, and so has its own rate limit. */
  isKnown(sender: Peer): boolean;
  /** Returns true for a peered cluster, whose record may evict other records from a full directory. */
  isPeered(key: string): boolean;
}

/** Merges cluster records. Returns the keys of those that are new or have a new version. */
export function mergeClusterRecords(
  step: Step,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  sender: Peer,
  records: readonly NewsItem[],
): string[] {
  const { node, now } = step;
  const newKeys: string[] = [];
  for (const item of records) {
    const key = genesisHash(node.pure, item.record.genesis);
    if (node.config.hasSuppliedDocuments === true && (key === mergeContext.own || mergeContext.isPeered(key)))
      continue;
    const known = directory.entries.get(key);
    const order = known === undefined ? 1 : compareVersions(item.record.version, known.record.version);
    if (order < 0 || item.ageUs >= node.config.parameters.clusterForgetUs) continue;
    if (order === 0) refresh(node, directory, mergeContext, known!, key, item, now, sender);
    else if (take(step, directory, mergeContext, key, item, sender)) newKeys.push(key);
  }
  if (directory.news.length > 0 && directory.nextNewsUs === NEVER_US)
    directory.nextNewsUs = now.monoUs + node.config.parameters.clusterNewsUs;
  return newKeys;
}

/** Handles a known version: updates the record's age, source and hop count. */
function refresh(
  node: Node,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  known: DiscoveredCluster,
  key: string,
  item: NewsItem,
  now: Now,
  sender: Peer,
): void {
  if (key === mergeContext.own) return;
  if (item.hops < known.hops) {
    // The record first came by a longer path and may have hit the hop limit early, so forward it again.
    known.hops = item.hops;
    queueRecord(node, directory, key, item.hops);
  }
  if (item.ageUs >= ageOf(known, now)) return;
  directory.entries.set(key, {
    record: known.record,
    source: sender,
    hops: item.hops,
    heardUs: now.monoUs,
    ageUs: item.ageUs,
  });
}

function take(
  step: Step,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  key: string,
  item: NewsItem,
  sender: Peer,
): boolean {
  const { node, now } = step;
  if (!takeSignatureBudget(node, directory, mergeContext, now, sender)) return false;
  if (findRecordError(node.pure, item.record) !== null) {
    countRefusal(node, REFUSAL_FORGED);
    return false;
  }
  const isWanted = directory.entries.has(key) || makeRoom(node, directory, mergeContext, key, now);
  if (!isWanted) {
    countRefusal(node, REFUSAL_FULL);
    return false;
  }
  if (!directory.entries.has(key)) noteDiscovered(step, sender, item.record.genesis.cluster);
  // A bridge counts as the origin of its own cluster's record, regardless of who sent the latest version.
  const isOwn = key === mergeContext.own;
  const hops = isOwn ? 0 : item.hops;
  directory.entries.set(key, {
    record: item.record,
    source: isOwn ? node.self : sender,
    hops,
    heardUs: now.monoUs,
    ageUs: item.ageUs,
  });
  queueRecord(node, directory, key, hops);
  return true;
}

/** Queues a record for forwarding, unless it has reached the hop limit. */
function queueRecord(node: Node, directory: ClusterDirectory, key: string, hops: number): void {
  if (hops < node.config.parameters.clusterHops && !directory.news.includes(key)) directory.news.push(key);
}

/** Takes one signature check from the sender's budget. Returns false if the budget for this second is spent. */
export function takeSignatureBudget(
  node: Node,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  now: Now,
  from: Peer,
): boolean {
  const sender = mergeContext.isKnown(from) ? from : NOBODY;
  if (now.monoUs - directory.checksSinceUs >= SECOND_US) {
    directory.checks.clear();
    directory.checksSinceUs = now.monoUs;
  }
  const spent = directory.checks.get(sender) ?? 0;
  if (spent >= node.config.parameters.clusterChecks) {
    countRefusal(node, REFUSAL_FULL);
    return false;
  }
  directory.checks.set(sender, spent + 1);
  return true;
}

/** Returns true if there is room for a record. In a full directory, a peered cluster evicts the oldest unpeered one. */
function makeRoom(
  node: Node,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  key: string,
  now: Now,
): boolean {
  if (directory.entries.size < node.config.parameters.maxClusters) return true;
  if (!mergeContext.isPeered(key)) return false;
  let oldest: string | null = null;
  for (const [other, discovered] of byKey(directory)) {
    if (other === mergeContext.own || mergeContext.isPeered(other)) continue;
    if (oldest === null || ageOf(discovered, now) > ageOf(directory.entries.get(oldest)!, now))
      oldest = other;
  }
  if (oldest === null) return false;
  forget(directory, oldest);
  return true;
}

/** Forwards new records, and periodically resends all records for the bridges that missed them. */
export function onDirectoryAlarm(
  step: Step,
  directory: ClusterDirectory,
  mergeContext: MergeContext,
  receivers: readonly Peer[],
): void {
  const { node, now } = step;
  const { clusterNewsUs, clusterRoundUs } = node.config.parameters;
  if (now.monoUs >= directory.nextNewsUs) {
    sendClusterRecords(step, directory, receivers, directory.news.splice(0, MAX_ROUND), false);
    directory.nextNewsUs = directory.news.length > 0 ? now.monoUs + clusterNewsUs : NEVER_US;
  }
  if (now.monoUs < directory.nextRoundUs) return;
  directory.nextRoundUs = now.monoUs + clusterRoundUs;
  forgetOld(node, directory, mergeContext, now);
  sendClusterRecords(step, directory, receivers, keysOfRound(directory, mergeContext.own), false);
}

/** Sends cluster records to bridges. With `asks`, the receivers reply with the records that they know. */
export function sendClusterRecords(
  step: Step,
  directory: ClusterDirectory,
  receivers: readonly Peer[],
  keys: readonly string[],
  asks: boolean,
): void {
  const records: NewsItem[] = [];
  for (const key of keys) {
    const entry = directory.entries.get(key);
    if (entry === undefined || entry.hops >= step.node.config.parameters.clusterHops) continue;
    records.push({
      record: entry.record as NewsItem['record'],
      hops: entry.hops + 1,
      ageUs: entry.source === step.node.self ? 0 : ageOf(entry, step.now),
    });
  }
  for (let i = 0; i < records.length; i += MAX_NEWS) {
    const body: ClusterNews = { records: records.slice(i, i + MAX_NEWS), asks: asks && i === 0 };
    for (const to of receivers) send(step, CLUSTER_NEWS, to, body);
  }
}

/** Returns the keys for the next round: this cluster first, then the others in rotation. */
export function keysOfRound(directory: ClusterDirectory, own: string): string[] {
  const others = byKey(directory)
    .map(([key]) => key)
    .filter((key) => key !== own);
  const from = others.length < MAX_ROUND ? 0 : directory.roundFrom % others.length;
  directory.roundFrom = others.length < MAX_ROUND ? 0 : from + MAX_ROUND - 1;
  return [own, ...others.slice(from), ...others.slice(0, from)].slice(0, MAX_ROUND);
}

export function ageOf({ heardUs, ageUs }: DiscoveredCluster, now: Now): number {
  return Math.min(OLD_US, ageUs + (now.monoUs - heardUs));
}

export function byKey(directory: ClusterDirectory): [string, DiscoveredCluster][] {
  return [...directory.entries].sort(([left], [right]) => (left < right ? -1 : 1));
}

export function recordOf(directory: ClusterDirectory, key: string): ClusterRecord | null {
  return directory.entries.get(key)?.record ?? null;
}

/** Drops the records that have not been refreshed for `clusterForgetUs`, except those of peered clusters. */
function forgetOld(node: Node, directory: ClusterDirectory, mergeContext: MergeContext, now: Now): void {
  for (const [key, discovered] of byKey(directory)) {
    const isKept = key === mergeContext.own || mergeContext.isPeered(key);
    if (!isKept && ageOf(discovered, now) >= node.config.parameters.clusterForgetUs) forget(directory, key);
  }
}

function forget(directory: ClusterDirectory, key: string): void {
  directory.entries.delete(key);
  directory.news = directory.news.filter((other) => other !== key);
}
