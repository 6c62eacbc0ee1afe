/**
 * API keys: bearer tokens with which programs run inference on an owner's account.
 *
 * The owner signs a grant that holds the key's limits and the hash of its secret (documents.ts). The key hosts (hosts.ts)
 * replicate grants, revocations and token counts (replication.ts). A gateway accepts a key only while it holds a lease
 * from a majority of them (key-status.ts), and counts running requests against its quota (reservations.ts). The secret
 * never enters the core, so journals cannot contain it.
 *
 * The ledger's gossip cannot carry keys, because it never tells a node that it is up to date.
 */
import type { Claim } from '../../base/holding.ts';
import { mark } from '../../kernel/marks.ts';
import type { Feature } from '../../feature/feature.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { integer, record, type Of } from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { CONTROL, REQUESTS } from '../../schema/message-classes.ts';
import { findSignedKeyError, idOfGrant, keyId, signedKeyShape, type SignedKey } from './documents.ts';
import { isCutOff, isKeyHost, otherHostsOf, updateHosts } from './hosts.ts';
import { mayOwnKeys } from './key-status.ts';
import {
  KEYS_PAGE,
  KEYS_PULL,
  KEYS_REFRESH,
  onKeyStored,
  onPage,
  onPull,
  onRefresh,
  pageShape,
  pullShape,
  refreshShape,
  runRound,
} from './replication.ts';
import { expireReservations, onReserve, reserveShape, type KeyReserve } from './reservations.ts';
import {
  apiKeysShape,
  entryOfRecord,
  hasUnstoredCounts,
  horizonOfEpoch,
  HOST_TYPES,
  keysOf,
  loadingKeysOf,
  mergeKey,
  savedShape,
  spentAt,
  writeOwnRecord,
  type ApiKeys,
  type KeysStep,
  type SavedKeyState,
} from './state.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { countHosts, formsMajority } from '../../majority/counting.ts';
import { majorityHolding, startMajority } from '../../majority/reconfiguration.ts';
import { restoreMajority } from '../../majority/state.ts';
import { horizonOf, viewKeyHosts } from './majority.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { isKeyVoid } from '../../schema/config.ts';

/** Submits a grant or a revocation. The owner repeats it until the reply says that a majority has stored it. */
export const KEY_SUBMIT = kindOf('REQUEST', 30);
export const KEY_SUBMITTED = kindOf('ANNOUNCE', 31);
/** Charges an answer's tokens to an API key. The gateway's HTTP layer sends this message on the key owner's behalf. */
export const KEY_SPEND = kindOf('REQUEST', 31);
/** Starts or ends a request's reservation of tokens. The HTTP layer sends it too. */
export const KEY_RESERVE = kindOf('REQUEST', 35);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [KEY_SUBMIT]: SignedKey;
    [KEY_SUBMITTED]: KeySubmitted;
    [KEY_SPEND]: KeySpend;
    [KEY_RESERVE]: KeyReserve;
  }
}

export const MAX_KEY_LIFETIME_US = 366 * 24 * 3_600 * SECOND_US;
/** These limits count revoked keys too, because a revocation must be kept until the key expires. */
const MAX_KEYS_PER_OWNER = 200;
const MAX_KEYS = 20_000;

/** `fault` is '' if the document was accepted. `stored` of the `needed` hosts have it on disk. */
const submittedShape = record({ fault: reasonShape(256), stored: integer, needed: integer });
export type KeySubmitted = Readonly<Of<typeof submittedShape>>;
const spendShape = record({ id: keyId, tokens: integer });
type KeySpend = Readonly<Of<typeof spendShape>>;

declare module '../../feature/node.ts' {
  interface FeatureStates {
    'api-keys': ApiKeys;
  }
}

export const apiKeys: Feature<ApiKeys, SavedKeyState> = {
  name: 'api-keys',
  state: apiKeysShape,
  disk: savedShape,
  messages: [
    {
      kind: KEY_SUBMIT,
      operation: 'api-key',
      direction: 'user → gateway',
      body: signedKeyShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'users',
      on: (step, key: SignedKey, envelope) => step.reply(envelope, KEY_SUBMITTED, submit(step, key)),
    },
    {
      kind: KEY_SUBMITTED,
      operation: 'api-key',
      direction: 'gateway → user',
      body: submittedShape,
      class: CONTROL,
      costUs: 10,
    },
    {
      kind: KEY_SPEND,
      operation: 'api-key-spend',
      direction: 'user → gateway',
      body: spendShape,
      class: REQUESTS,
      costUs: 10,
      sentBy: 'users',
      on: onSpend,
    },
    {
      kind: KEY_RESERVE,
      operation: 'api-key-reserve',
      direction: 'user → gateway',
      body: reserveShape,
      class: REQUESTS,
      costUs: 20,
      sentBy: 'users',
      on: onReserve,
    },
    {
      kind: KEYS_REFRESH,
      operation: 'api-keys-refresh',
      direction: 'gateway → key host',
      body: refreshShape,
      class: CONTROL,
      costUs: 20,
      sentBy: 'members',
      on: (step, _body, { from }) => onRefresh(step, from),
    },
    {
      kind: KEYS_PULL,
      operation: 'api-keys-pull',
      direction: 'key host → key host',
      body: pullShape,
      class: CONTROL,
      costUs: 100,
      sentBy: 'members',
      on: onPull,
    },
    {
      kind: KEYS_PAGE,
      operation: 'api-keys',
      direction: 'key host → key host',
      body: pageShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'members',
      on: onPage,
    },
  ],
  onRestored(step, id, { key, own, majority }) {
    const keys = loadingKeysOf(step);
    if (majority) restoreMajority(step.node, keys.majority, majority);
    if (own !== null) Object.assign(keys, own);
    if (key === null) return;
    keys.entries.set(id, entryOfRecord(keys, key));
    keys.newestIssuedWallUs = Math.max(keys.newestIssuedWallUs, key.grant.issuedWallUs);
  },
  onCorrupt(step) {
    loadingKeysOf(step).majority.hasLostRecords = true;
  },
  onReady(step) {
    const { state: keys, node } = step;
    if (keys === null) return;
    const hasPast = keys.hosts.length > 0 && keys.epoch === node.epoch;
    startMajority(step, keys.majority, hasPast ? [node.self, ...otherHostsOf(node, keys)] : null);
    if (keys.hosts.length === 0 || keys.majority.hasLostRecords) keys.horizonWallUs = step.now.wallUs;
    else if (keys.epoch !== node.epoch) keys.horizonWallUs = horizonOfEpoch(node.epoch);
    keys.epoch = node.epoch;
    writeOwnRecord(step);
    runRound(step, keys);
  },
  nextWakeUs: ({ nextRoundUs }) => nextRoundUs,
  onWake(step) {
    expireReservations(step, step.state!);
    runRound(step, step.state!);
  },
  onKept: onKeyStored,
  onLeaving(step) {
    if (step.state !== null) step.state.nextRoundUs = step.now.monoUs;
  },
  onStopping: shareCounts,
  holdings(keys, node, now) {
    const { entries, horizonWallUs, majority } = keys;
    const { pure } = node;
    const { reached } = viewKeyHosts(node, keys, now);
    const claims = [...entries].flatMap(([id, { grant, revocation, spent }]): Claim[] => [
      // A key stays usable only if its new host can also rule out a lost revocation.
      [`key ${id}`, revocation === null ? Number(horizonWallUs <= grant.issuedWallUs) : 2],
      ...spent.map(({ gateway, tokens }): Claim => [`spent ${id} ${pure.idOf(gateway)}`, tokens]),
    ]);
    return [
      { what: because('unmoved-keys'), heirs: HOST_TYPES, claims },
      ...(isKeyHost(node) ? [majorityHolding(node, majority, reached, HOST_TYPES)] : []),
    ];
  },
};

function submit(step: KeysStep, key: SignedKey): KeySubmitted {
  const { node } = step;
  const id = idOfGrant(node.pure, key.grant);
  const known = step.state?.entries.get(id);
  const error =
    (node.gateway === null || node.membership === null ? because('keys-need-swim') : null) ??
    findSignedKeyError(node.pure, node.config.genesis, key) ??
    (known === undefined ? findNewKeyError(step, key) : null);
  if (error !== null) return { fault: error, stored: 0, needed: 0 };
  // Without a list of hosts, this gateway would count itself as a majority.
  if (step.state === null && isCutOff(node)) return { fault: '', stored: 0, needed: 2 };
  const keys = keysOf(step);
  updateHosts(step, keys);
  mergeKey(step, id, { grant: key.grant, revocation: key.revocation, spent: [] });
  const { signedPosition = Infinity } = keys.entries.get(id) ?? {};
  const holders = otherHostsOf(node, keys).filter(
    (host) => (keys.links.get(host)?.acknowledged ?? 0) >= signedPosition,
  );
  if (!keys.storing.has(id)) holders.push(node.self);
  const { stored, needed } = countHolders(step, keys, key, holders);
  // The other key hosts pull in return: the first pull fetches the document, and the second acknowledges it.
  if (mark('api-key-waits', stored < needed)) runRound(step, keys, true);
  return { fault: '', stored, needed };
}

/** Returns how many of the hosts that count have stored a document, and how many must have. */
function countHolders(
  { node, now }: KeysStep,
  keys: ApiKeys,
  { grant }: SignedKey,
  holders: readonly Peer[],
): Omit<KeySubmitted, 'fault'> {
  const { majority } = keys;
  const { set } = majority.current;
  const { known } = viewKeyHosts(node, keys, now);
  // If the key predates all the holders' disks, it may belong to an earlier set that they have not heard of.
  const isCovered =
    holders.some((host) => horizonOf(node, keys, host) <= grant.issuedWallUs) ||
    known.every((host) => holders.includes(host));
  const stored = set === null ? holders.length : countHosts(node, majority, holders, set).present.length;
  const needed = Math.floor((set === null ? known : hostsIn(set)).length / 2) + 1;
  const isConfirmed = isCovered && formsMajority(node, majority, holders);
  return { stored, needed: isConfirmed ? Math.min(needed, stored) : Math.max(needed, stored + 1) };
}

/** Checks a newly submitted key. The checks depend on the clock and the node, so replication does not repeat them. */
function findNewKeyError({ node, now, state }: KeysStep, { grant, revocation }: SignedKey): Reason | null {
  if (!mayOwnKeys(node, grant.owner, now.wallUs)) return because('no-account');
  if (grant.issuedWallUs > now.wallUs) return because('key-in-future');
  if (grant.untilWallUs <= now.wallUs) return because('key-expired');
  if (grant.untilWallUs - grant.issuedWallUs > MAX_KEY_LIFETIME_US) return because('key-too-long');
  if (revocation === null && grant.issuedWallUs < (state?.horizonWallUs ?? horizonOfEpoch(node.epoch)))
    return because('key-predates-data');
  if (revocation === null && isKeyVoid(node.config, grant.issuedWallUs)) return because('key-predates-data');
  const all = [...(state?.entries.values() ?? [])]
    .map((entry) => entry.grant)
    .filter(({ untilWallUs }) => untilWallUs > now.wallUs);
  if (all.filter(({ owner }) => owner === grant.owner).length >= MAX_KEYS_PER_OWNER)
    return because('account-key-limit', MAX_KEYS_PER_OWNER);
  return all.length >= MAX_KEYS ? because('cluster-key-limit', MAX_KEYS) : null;
}

function onSpend(step: KeysStep, { id, tokens }: KeySpend, { from }: Envelope): void {
  const { self, gateway } = step.node;
  const entry = step.state?.entries.get(id);
  if (gateway === null || entry?.grant.owner !== from) return;
  const sum = Math.min(spentAt(entry, self) + tokens, Number.MAX_SAFE_INTEGER);
  mergeKey(step, id, { grant: entry.grant, revocation: null, spent: [{ gateway: self, tokens: sum }] });
  if (step.node.affiliation?.isStopping === true) shareCounts(step);
}

/** Returns true for the messages that count a key's tokens. Requests that have begun still send them after a lock or a closure. */
export function countsKeyTokens(kind: number): boolean {
  return kind === KEY_SPEND || kind === KEY_RESERVE;
}

/** Stores the changed token counts without waiting for the next round, and asks the other key hosts to pull them. */
function shareCounts(step: KeysStep): void {
  if (step.state !== null && hasUnstoredCounts(step.state)) runRound(step, step.state, true);
}
