/**
 * Replication of API keys. Every key host pulls from every other one the changes after a cursor. A pull also
 * acknowledges what the sender has stored, and a reply that leaves nothing missing renews the sender's lease.
 */
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, record, trailingField, type Of } from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { isStarted, liveMembersOf } from '../../membership/members.ts';
import { kindOf } from '../../schema/kinds.ts';
import { findSignedKeyError, idOfGrant } from './documents.ts';
import { isKeyHost, otherHostsOf, updateHosts } from './hosts.ts';
import {
  entriesAfter,
  flushKeys,
  HOST_TYPES,
  hostListShape,
  isObsolete,
  keyRecordShape,
  keysOf,
  linkTo,
  mergeKey,
  recordOfEntry,
  reservedShape,
  sumReservations,
  type ApiKeys,
  type KeyRecord,
  type KeysStep,
} from './state.ts';
import { isOtherDisk, mergeReport, noteAllData, onSetStored, reportOf } from '../../majority/state.ts';
import { hostReportShape, type HostReport } from '../../schema/host-sets.ts';
import { reconfigureKeyHosts } from './majority.ts';

export const KEYS_PULL = kindOf('REPLICATE', 30);
export const KEYS_PAGE = kindOf('REPLICATE', 31);
/** Starts replication ahead of the next round. A gateway's HTTP layer sends it to its own node; see `onRefresh`. */
export const KEYS_REFRESH = kindOf('REPLICATE', 34);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [KEYS_PULL]: Pull;
    [KEYS_PAGE]: Page;
    [KEYS_REFRESH]: Of<typeof refreshShape>;
  }
}

const ROUND_US = 5 * SECOND_US;
/** Replication rounds are more frequent for this long after boot, since the gateway refuses keys until one succeeds. */
const STARTING_US = 10 * SECOND_US;
const MAX_PAGE = 16;

export const pullShape = record({
  /** The receiver's boot number when the two cursors were taken. If the receiver has restarted since, both count as 0. */
  boot: integer,
  received: integer,
  stored: integer,
  /** The sender's monotonic time. The reply repeats it, so network delay can only shorten the lease. */
  askedUs: integer,
  /** Asks the receiver to pull in return, because the sender has a new key, revocation or report. */
  hasNews: flag,
  majority: trailingField(hostReportShape),
});
export type Pull = Readonly<Of<typeof pullShape>>;

export const refreshShape = record({});

export const pageShape = record({
  boot: integer,
  /** The page holds the changes after `after`, up to `through`. */
  after: integer,
  through: integer,
  isLast: flag,
  keys: list(keyRecordShape, MAX_PAGE),
  askedUs: integer,
  horizonWallUs: integer,
  hosts: hostListShape,
  reserved: reservedShape,
  majority: trailingField(hostReportShape),
  /** After a salvage or a rollback, the times up to which consents and API keys are void. */
  voidedWallUs: trailingField(integer),
  voidedKeysWallUs: trailingField(integer),
});
export type Page = Readonly<Of<typeof pageShape>>;

export function runRound(step: KeysStep, keys: ApiKeys, hasNews = false): void {
  keys.nextRoundUs = step.now.monoUs + (step.now.monoUs < STARTING_US ? SECOND_US : ROUND_US);
  flushKeys(step, keys);
  if (!isStarted(step.node) || !isKeyHost(step.node)) return;
  updateHosts(step, keys);
  reconfigureKeyHosts(step, keys);
  pullFromAll(step, keys, hasNews || keys.majority.hasNews);
}

function pullFromAll(step: KeysStep, keys: ApiKeys, hasNews: boolean): void {
  keys.majority.hasNews = false;
  for (const host of otherHostsOf(step.node, keys)) pull(step, keys, host, hasNews);
}

/**
 * Pulls from the other key hosts. A node that has never heard of a key forwards the message to them instead, and any
 * that has keys starts the exchange. A request with an invented key thus starts no replication in a cluster without keys.
 */
export function onRefresh(step: KeysStep, from: Peer): void {
  const { node, state: keys } = step;
  if (!isStarted(node) || !isKeyHost(node)) return;
  if (keys !== null && from === node.self) pullFromAll(step, keys, keys.majority.hasNews);
  else if (keys !== null) {
    updateHosts(step, keys);
    if (otherHostsOf(node, keys).includes(from)) pull(step, keys, from, true);
  } else if (from === node.self)
    for (const host of new Set(HOST_TYPES.flatMap((type) => liveMembersOf(node, type))))
      if (host !== node.self) step.send(KEYS_REFRESH, host, {});
}

/** Advances any change of the set of hosts, and tells the other hosts. */
function advanceMajority(step: KeysStep, keys: ApiKeys): void {
  if (!isStarted(step.node) || !isKeyHost(step.node)) return;
  reconfigureKeyHosts(step, keys);
  if (keys.majority.hasNews) pullFromAll(step, keys, true);
}

/** Merges the report in a pull or a page. Returns false if the message must be ignored. */
function acceptReport({ node }: KeysStep, keys: ApiKeys, from: Peer, report: HostReport): boolean {
  if (isOtherDisk(keys.majority, from, report)) {
    const link = linkTo(keys, from);
    link.acknowledged = 0;
    link.synced = null;
  }
  return mergeReport(node, keys.majority, from, report);
}

export function pull(step: KeysStep, keys: ApiKeys, host: Peer, hasNews = false): void {
  const link = linkTo(keys, host);
  if (keys.storing.size === 0) link.stored = link.complete;
  const { boot, received, stored } = link;
  const majority = reportOf(keys.majority);
  const body: Pull = { boot, received, stored, askedUs: step.now.monoUs, hasNews, majority };
  step.send(KEYS_PULL, host, body);
}

export function onPull(step: KeysStep, asked: Pull, envelope: Envelope): void {
  const { node } = step;
  if (!isKeyHost(node) || node.membership === null) return;
  const keys = keysOf(step);
  updateHosts(step, keys);
  if (!otherHostsOf(node, keys).includes(envelope.from)) return;
  if (!asked.majority || !acceptReport(step, keys, envelope.from, asked.majority)) return;
  const isThisBoot = asked.boot === node.bootCount;
  linkTo(keys, envelope.from).acknowledged = isThisBoot ? Math.min(asked.stored, keys.position) : 0;
  const after = isThisBoot ? asked.received : 0;
  const missing = after >= keys.position ? [] : entriesAfter(keys, after).map(([, entry]) => entry);
  const isLast = missing.length <= MAX_PAGE;
  step.reply(envelope, KEYS_PAGE, {
    boot: node.bootCount,
    after,
    through: isLast ? keys.position : missing[MAX_PAGE - 1].position,
    isLast,
    keys: missing.slice(0, MAX_PAGE).map(recordOfEntry),
    askedUs: asked.askedUs,
    horizonWallUs: keys.horizonWallUs,
    hosts: keys.hosts,
    reserved: sumReservations(keys),
    majority: reportOf(keys.majority, asked.majority?.checksum),
    voidedWallUs: node.config.voidedWallUs ?? null,
    voidedKeysWallUs: node.config.voidedKeysWallUs ?? null,
  } satisfies Page);
  if (asked.hasNews) pull(step, keys, envelope.from);
}

export function onPage(step: KeysStep, page: Page, { from, origin, originBoot }: Envelope): void {
  const { node, now, state: keys } = step;
  const link = keys?.links.get(from);
  const isOwnPull = origin === node.self && originBoot === node.bootCount && page.askedUs <= now.monoUs;
  if (keys === null || link === undefined || !isOwnPull) return;
  if (page.after > (page.boot === link.boot ? link.received : 0)) return;
  if (!page.majority || !acceptReport(step, keys, from, page.majority)) return;
  if (!node.hooks.learnVoiding(step, page.voidedWallUs, page.voidedKeysWallUs)) return;
  // Stop at a forged key, because the rest of such a page cannot be trusted to be complete.
  if (!page.keys.every((key) => acceptKey(step, keys, key))) return;
  if (page.boot !== link.boot) Object.assign(link, { boot: page.boot, received: 0, complete: 0, stored: 0 });
  const isProgress = page.through > link.received;
  link.received = Math.max(link.received, page.through);
  updateHosts(step, keys, page.hosts);
  if (!page.isLast) return isProgress ? pull(step, keys, from) : undefined;
  link.complete = Math.max(link.complete, page.through);
  if (page.askedUs >= (link.synced?.askedUs ?? 0))
    link.synced = { askedUs: page.askedUs, horizonWallUs: page.horizonWallUs, reserved: page.reserved };
  noteAllData(keys.majority, from, page.majority);
  advanceMajority(step, keys);
}

/** Returns false if the key is invalid. */
function acceptKey(step: KeysStep, keys: ApiKeys, key: KeyRecord): boolean {
  const { pure, config } = step.node;
  const id = idOfGrant(pure, key.grant);
  const known = keys.entries.get(id);
  const isSignedNews = known === undefined || (known.revocation === null && key.revocation !== null);
  if (isSignedNews && findSignedKeyError(pure, config.genesis, key) !== null) return false;
  if (!isObsolete(step, key.grant.untilWallUs)) mergeKey(step, id, key);
  return true;
}

export function onKeyStored(step: KeysStep, n: number, isKept: boolean): void {
  if (!isKept) return;
  const keys = step.state!;
  for (const [id, write] of keys.storing) if (write === n) keys.storing.delete(id);
  if (n === keys.ownWrite) onSetStored(keys.majority);
  if (keys.storing.size === 0) advanceMajority(step, keys);
}
