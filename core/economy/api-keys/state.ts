/** A node's API keys, and what it knows about the other nodes that store them. */
import type { Step } from '../../feature/feature.ts';
import type { Peer } from '../../kernel/peers.ts';
import {
  addedField,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  table,
  type Of,
} from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { keyId, signedKeyFields } from './documents.ts';
import { beginSetWrite, createMajority, majorityShape } from '../../majority/state.ts';
import { storedHostSetShape } from '../../schema/host-sets.ts';
import { startMajority } from '../../majority/reconfiguration.ts';

export const HOST_TYPES = ['gateway', 'index', 'pod-host'] as const;
/** The limit on key hosts, including those that have left. A cluster that reaches it accepts no keys. */
export const MAX_KEY_HOSTS = 256;
/** This exceeds the number of requests that a gateway keeps open. */
const MAX_KEYS_RESERVED = 4_096;
const KEEP_EXPIRED_US = 7 * 24 * 3_600 * SECOND_US;

const keyFields = {
  ...signedKeyFields,
  /** A grow-only counter: each gateway raises its own element, and a merge takes the maximum of each. */
  spent: list(record({ gateway: peer, tokens: integer }), MAX_KEY_HOSTS),
};
export const keyRecordShape = record(keyFields);
export type KeyRecord = Readonly<Of<typeof keyRecordShape>>;

/** `changes` counts how often the host has left or returned, so an odd number means that it has left. */
export const hostListShape = list(record({ host: peer, changes: integer }), MAX_KEY_HOSTS);
export type HostList = Of<typeof hostListShape>;

/** A disk record. It has either `key` or the other fields. */
export const savedShape = record({
  key: optional(keyRecordShape),
  own: optional(record({ epoch: integer, horizonWallUs: integer, hosts: hostListShape })),
  majority: addedField(storedHostSetShape),
});
export type SavedKeyState = Of<typeof savedShape>;

const entryShape = record({
  ...keyFields,
  /** The position of the last change in this boot's change sequence. */
  position: integer,
  /** The position of the last change to the signed documents. */
  signedPosition: integer,
  /** True if `spent` has changed since the last write. */
  isDirty: flag,
});
export type Entry = Of<typeof entryShape>;

/** The tokens that a gateway has reserved for running requests, with one element for each key. */
export const reservedShape = list(record({ id: keyId, tokens: integer }), MAX_KEYS_RESERVED);

/** The progress of replication with one other key host. */
const linkShape = record({
  /** The other host's boot, to which the next three positions refer. */
  boot: integer,
  /** The cursor in the other host's sequence. */
  received: integer,
  /** The cursor after the last complete pull. A key that changes moves to the end, so a partial pull may skip it. */
  complete: integer,
  /** The latest value of `complete` for which all pulled changes are on this node's disk. */
  stored: integer,
  /** The position in this node's sequence up to which the other host has stored all changes. */
  acknowledged: integer,
  /** When this node sent its last complete pull, and the other host's `horizonWallUs` and reservations at that time. */
  synced: optional(record({ askedUs: integer, horizonWallUs: integer, reserved: reservedShape })),
});
export type Link = Of<typeof linkShape>;

export const apiKeysShape = record({
  entries: table(keyId, entryShape),
  position: integer,
  /** The pending write of each key whose signed documents are not on disk yet. */
  storing: table(keyId, integer),
  /** The tokens that this gateway's running requests can use, by reservation number. A restart ends those requests. */
  reservations: table(integer, record({ id: keyId, tokens: integer, sinceUs: integer })),
  hosts: hostListShape,
  majority: majorityShape,
  /** The latest write of this node's own record. */
  ownWrite: integer,
  links: table(peer, linkShape),
  /** The node epoch to which `horizonWallUs` applies. A wiped or restored disk gives the node a new epoch. */
  epoch: integer,
  /** This node may have lost revocations of keys that were issued before this time. */
  horizonWallUs: integer,
  newestIssuedWallUs: integer,
  nextRoundUs: integer,
});
export type ApiKeys = Of<typeof apiKeysShape>;
export type KeysStep = Step<ApiKeys>;

/** Returns the state of a running node, which has none until it first hears of a key. */
export function keysOf(step: KeysStep): ApiKeys {
  if (step.state === null) startMajority(step, loadingKeysOf(step).majority, null);
  return step.state!;
}

/** Like `keysOf`, while the node reads its disk. */
export function loadingKeysOf(step: KeysStep): ApiKeys {
  const { epoch } = step.node;
  return (step.state ??= {
    entries: new Map(),
    position: 0,
    storing: new Map(),
    reservations: new Map(),
    hosts: [],
    majority: createMajority(HOST_TYPES, false),
    ownWrite: 0,
    links: new Map(),
    epoch,
    horizonWallUs: horizonOfEpoch(epoch),
    newestIssuedWallUs: 0,
    nextRoundUs: step.now.monoUs,
  });
}

/** An epoch is the second in which the node first started with its present disk. */
export function horizonOfEpoch(epoch: number): number {
  return (epoch + 1) * SECOND_US;
}

export function linkTo({ links }: ApiKeys, host: Peer): Link {
  let link = links.get(host);
  if (link === undefined)
    links.set(host, (link = { boot: 0, received: 0, complete: 0, stored: 0, acknowledged: 0, synced: null }));
  return link;
}

/** Merges a valid record into the node's keys. Signed documents are written at once, and counters in the next round. */
export function mergeKey(step: KeysStep, id: string, { grant, revocation, spent }: KeyRecord): void {
  const keys = keysOf(step);
  const known = keys.entries.get(id);
  const isSignedNews = known === undefined || (known.revocation === null && revocation !== null);
  const raised = spent.filter(({ gateway, tokens }) => tokens > spentAt(known, gateway));
  if (!isSignedNews && raised.length === 0) return;
  const kept = (known?.spent ?? []).filter((one) => !raised.some(({ gateway }) => gateway === one.gateway));
  const position = ++keys.position;
  keys.entries.set(id, {
    grant: known?.grant ?? grant,
    revocation: known?.revocation ?? revocation,
    spent: [...kept, ...raised].slice(0, MAX_KEY_HOSTS),
    position,
    signedPosition: isSignedNews ? position : known.signedPosition,
    isDirty: true,
  });
  keys.newestIssuedWallUs = Math.max(keys.newestIssuedWallUs, grant.issuedWallUs);
  if (isSignedNews) keys.storing.set(id, writeKey(step, id));
}

export function spentAt(entry: KeyRecord | undefined, gateway: Peer): number {
  return entry?.spent.find((one) => one.gateway === gateway)?.tokens ?? 0;
}

export function sumReservations({ reservations }: ApiKeys): Of<typeof reservedShape> {
  const sums = new Map<string, number>();
  for (const { id, tokens } of reservations.values())
    sums.set(id, Math.min((sums.get(id) ?? 0) + tokens, Number.MAX_SAFE_INTEGER));
  return [...sums].slice(0, MAX_KEYS_RESERVED).map(([id, tokens]) => ({ id, tokens }));
}

export function recordOfEntry({ grant, revocation, spent }: Entry): KeyRecord {
  return { grant, revocation, spent };
}

export function entryOfRecord(keys: ApiKeys, { grant, revocation, spent }: KeyRecord): Entry {
  const position = ++keys.position;
  return { grant, revocation, spent, position, signedPosition: position, isDirty: false };
}

/** Returns the entries in the order of their last change. */
export function entriesAfter({ entries }: ApiKeys, after: number): [string, Entry][] {
  return [...entries]
    .filter(([, { position }]) => position > after)
    .sort(([, left], [, right]) => left.position - right.position);
}

function writeKey(step: KeysStep, id: string): number {
  const entry = step.state!.entries.get(id)!;
  entry.isDirty = false;
  return step.keep(id, { key: recordOfEntry(entry), own: null, majority: null } satisfies SavedKeyState);
}

export function writeOwnRecord(step: KeysStep): void {
  const keys = step.state!;
  const { epoch, horizonWallUs, hosts } = keys;
  const own = { epoch, horizonWallUs, hosts };
  const saved: SavedKeyState = { key: null, own, majority: beginSetWrite(keys.majority) };
  keys.ownWrite = step.keep('own', saved);
}

/**
 * Returns true if a key expired so long ago that it can be deleted. A newer key must confirm the date. Otherwise a clock
 * that jumps forward and back would delete a revocation, and the key could return from a node that lacks it.
 */
export function isObsolete({ state, now }: KeysStep, untilWallUs: number): boolean {
  return untilWallUs + KEEP_EXPIRED_US < Math.min(now.wallUs, state?.newestIssuedWallUs ?? 0);
}

export function hasUnstoredCounts({ entries }: ApiKeys): boolean {
  return [...entries.values()].some(({ isDirty }) => isDirty);
}

/** Writes changed counters and deletes obsolete keys. */
export function flushKeys(step: KeysStep, keys: ApiKeys): void {
  for (const [id, { grant, isDirty }] of entriesAfter(keys, 0)) {
    if (keys.storing.has(id)) continue;
    if (isObsolete(step, grant.untilWallUs)) {
      keys.entries.delete(id);
      step.keep(id, null);
    } else if (isDirty) writeKey(step, id);
  }
}
