import { Digest } from '../kernel/digest.ts';
import { sampleSlice } from '../kernel/rng.ts';
import type { Peer } from '../kernel/peers.ts';
import { hasType } from '../schema/manifest.ts';
import { hasMemberType, liveMembersOf } from '../membership/members.ts';
import { doesExport, sideOf } from '../peering/peering.ts';
import { isSessionLive, sessionWith } from '../peering/sessions.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { MODEL_NEWS, MODEL_ROUND } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FULL } from '../base/refusals.ts';
import {
  STABLE,
  type Channel,
  type ModelEntry,
  type Verdict,
  type Withdrawal,
} from '../schema/model-documents.ts';
import { channelHash, findEntryError, idOfEntry, verdictHash, withdrawalHash } from './hashes.ts';
import { MAX_MODEL_DOCUMENTS, type ModelNews, type ModelRound } from '../schema/model-bodies.ts';
import {
  channelKey,
  entryKey,
  modelRecordOf,
  verdictKey,
  withdrawalKey,
  type ModelRecord,
} from '../schema/model-record.ts';
import { entryOf, keysInOrder, stableVersionOf, type ModelHost, type Registry } from './model-state.ts';
import { storeModels } from './model-store.ts';
import { send } from '../base/send.ts';
import { isPublisher } from '../trust/authority.ts';
import { check } from '../kernel/check.ts';

/**
 * The model registry, a CRDT of signed documents (R7.1-1). Entries are keyed by hash. In a merge, the channel with the
 * highest sequence number wins, the earliest withdrawal wins, and a bad verdict beats a good one.
 */

/** The node types that keep a registry. */
export const KEEPERS = ['compute', 'bridge', 'gateway'] as const;

export function keepsRegistry({ config }: Node): boolean {
  return config.publishers.length > 0 && KEEPERS.some((type) => hasType(config.manifest, type));
}

/** Merges an entry. Returns its id if it is valid and new, or null. */
export function mergeEntry(node: Node, registry: Registry, entry: ModelEntry): string | null {
  const { signature, ...terms } = entry;
  const id = idOfEntry(node.pure, terms);
  if (registry.entries.has(id)) return null;
  const isValid = findEntryError(terms) === null && isPublished(node, entry.publisher, id, signature);
  return isValid && put(node, registry.entries, id, entry) ? id : null;
}

export function mergeChannel(node: Node, registry: Registry, channel: Channel): boolean {
  const { signature, ...terms } = channel;
  const known = registry.channels.get(channel.name);
  if (known !== undefined && !goesBefore(channel, known)) return false;
  if (channel.channel !== STABLE) return false;
  const isSigned = isPublished(node, channel.publisher, channelHash(node.pure, terms), signature);
  return isSigned && put(node, registry.channels, channel.name, channel);
}

/** Returns true if channel pointer `one` wins. The higher sequence number wins; ties break identically on all nodes. */
function goesBefore(one: Channel, other: Channel): boolean {
  if (one.sequence !== other.sequence) return one.sequence > other.sequence;
  return one.id !== other.id ? one.id < other.id : one.signature < other.signature;
}

export function mergeWithdrawal(node: Node, registry: Registry, withdrawal: Withdrawal): boolean {
  const { signature, ...terms } = withdrawal;
  const known = registry.withdrawals.get(withdrawal.id);
  if (known !== undefined) {
    if (known.untilWallUs < withdrawal.untilWallUs) return false;
    if (known.untilWallUs === withdrawal.untilWallUs && known.signature <= signature) return false;
  }
  const isSigned = isPublished(node, withdrawal.publisher, withdrawalHash(node.pure, terms), signature);
  return isSigned && put(node, registry.withdrawals, withdrawal.id, withdrawal);
}

/** Merges a verdict. Only verdicts of this cluster's compute nodes are accepted. */
export function mergeVerdict(node: Node, registry: Registry, verdict: Verdict): boolean {
  const { signature, ...terms } = verdict;
  const known = registry.verdicts.get(verdict.id);
  if (known !== undefined) {
    if (known.isGood === verdict.isGood ? known.signature <= signature : !known.isGood) return false;
  }
  if (verdict.judge !== node.self && !hasMemberType(node, verdict.judge, 'compute')) return false;
  if (!node.pure.verify(verdict.judge, verdictHash(node.pure, terms), signature)) return false;
  return put(node, registry.verdicts, verdict.id, verdict);
}

function isPublished(node: Node, publisher: Peer, hash: string, signature: string): boolean {
  return isPublisher(node.config, publisher) && node.pure.verify(publisher, hash, signature);
}

/** A full table rejects new keys, but still updates existing ones. */
function put<V>(node: Node, into: Map<string, V>, key: string, value: V): boolean {
  if (into.size >= MAX_MODEL_DOCUMENTS && !into.has(key)) {
    countRefusal(node, REFUSAL_FULL);
    return false;
  }
  into.set(key, value);
  return true;
}

export function onModelNews(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL_NEWS>): void {
  const { node, now } = step;
  const news = envelope.body;
  const { registry } = host;
  const update = mergeModelDocuments(step, host, news);
  if (countNews(update) > 0) {
    sendDocuments(step, sampleKeepers(node, node.config.parameters.gossipNodes), update, false);
    sendToPeeredCluster(step, update);
    host.nextLookUs = now.monoUs;
  }
  if (!news.asks) return;
  // The full catalog includes unexported models and verdicts, which must not reach a foreign bridge (R5.2-4).
  if (node.bridge !== null && sessionWith(node.bridge.sessions, envelope.from) !== null) return;
  const others = without(allOf(registry), news);
  if (countNews(others) > 0) sendDocuments(step, [envelope.from], others, false);
}

/** Merges documents and stores the new ones on disk. Returns the new ones. */
export function mergeModelDocuments(step: Step, host: ModelHost, news: ModelNews): ModelNews {
  const { node } = step;
  const { registry } = host;
  const kept: { key: string; record: ModelRecord }[] = [];
  const keep = (key: string, sort: Partial<ModelRecord>): void =>
    void kept.push({ key, record: modelRecordOf(sort) });
  const entries = news.entries.filter((entry) => {
    const id = mergeEntry(node, registry, entry);
    if (id !== null) keep(entryKey(id), { entry });
    return id !== null;
  });
  const channels = news.channels.filter((channel) => {
    const isNew = mergeChannel(node, registry, channel);
    if (isNew) keep(channelKey(channel.name), { channel });
    return isNew;
  });
  const withdrawals = news.withdrawals.filter((withdrawal) => {
    const isNew = mergeWithdrawal(node, registry, withdrawal);
    if (isNew) keep(withdrawalKey(withdrawal.id), { withdrawal });
    return isNew;
  });
  const verdicts = news.verdicts.filter((verdict) => {
    const isNew = mergeVerdict(node, registry, verdict);
    if (isNew) keep(verdictKey(verdict.id), { verdict });
    return isNew;
  });
  storeModels(step, kept);
  return { entries, channels, withdrawals, verdicts, asks: false };
}

export function onRoundAlarm(step: Step, host: ModelHost): void {
  const { node, now } = step;
  if (now.monoUs < host.nextRoundUs) return;
  host.nextRoundUs = now.monoUs + node.config.parameters.modelRoundUs;
  host.handed = host.handed >> 1;
  const body: ModelRound = { sum: registryChecksum(host.registry) };
  if (check !== null)
    for (const [name, { size }] of Object.entries(host.registry))
      check(
        'catalog-gossip',
        size === 0 || registryChecksum({ ...host.registry, [name]: new Map() }) !== body.sum,
        'the checksum omits part of the catalog',
      );
  for (const to of sampleKeepers(node, 1)) send(step, MODEL_ROUND, to, body);
  if (node.bridge !== null) sendToPeeredCluster(step, allOf(host.registry));
}

export function onModelRound(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL_ROUND>): void {
  if (envelope.body.sum === registryChecksum(host.registry)) return;
  sendDocuments(step, [envelope.from], allOf(host.registry), true);
}

export function spreadVerdict(step: Step, verdict: Verdict): void {
  sendVerdict(step, sampleKeepers(step.node, step.node.config.parameters.gossipNodes), verdict);
}

export function sendVerdict(step: Step, to: readonly Peer[], verdict: Verdict): void {
  const news = { entries: [], channels: [], withdrawals: [], verdicts: [verdict], asks: false };
  sendDocuments(step, to, news, false);
}

function sendDocuments(step: Step, to: readonly Peer[], news: ModelNews, asks: boolean): void {
  const body: ModelNews = { ...news, asks };
  check?.(
    'catalog-gossip',
    to.every((peer) => mayReceive(step.node, peer, news)),
    'another cluster is sent verdicts or unexported models',
  );
  for (const one of to) send(step, MODEL_NEWS, one, body);
}

function mayReceive({ bridge }: Node, peer: Peer, { entries, channels, verdicts }: ModelNews): boolean {
  const session = bridge && sessionWith(bridge.sessions, peer);
  const agreement = session && bridge.agreements.held.get(session.genesis);
  if (!agreement) return true;
  const side = sideOf(agreement.peering, bridge.agreements.own)!;
  return verdicts.length === 0 && [...entries, ...channels].every(({ name }) => doesExport(side, name));
}

/** Sends the documents of exported models to one peered bridge. Verdicts never leave the cluster. */
function sendToPeeredCluster(step: Step, news: ModelNews): void {
  const { node, now } = step;
  const { bridge } = node;
  if (bridge === null) return;
  const liveSessions = bridge.sessions.sessions.filter((session) => isSessionLive(node, session, now));
  for (const session of sampleSlice(node.random, liveSessions, 1)) {
    const { peering } = bridge.agreements.held.get(session.genesis)!;
    const side = sideOf(peering, bridge.agreements.own)!;
    const entries = news.entries.filter(({ name }) => doesExport(side, name));
    const channels = news.channels.filter(({ name }) => doesExport(side, name));
    const update = { entries, channels, withdrawals: news.withdrawals, verdicts: [], asks: false };
    if (countNews(update) > 0) sendDocuments(step, [session.peer], update, false);
  }
}

/** Returns a model's memory requirement from the configuration or its stable version, or null if it is unknown. */
export function memoryOf({ config, models }: Node, model: string): number | null {
  const configured = config.models.find(({ name }) => name === model);
  if (configured !== undefined) return configured.requiredMemoryBytes;
  const id = models === null ? null : stableVersionOf(models, model);
  return id === null ? null : entryOf(models!, id)!.requiredMemoryBytes;
}

function sampleKeepers(node: Node, count: number): readonly Peer[] {
  const members = new Set(KEEPERS.flatMap((type) => liveMembersOf(node, type)));
  members.delete(node.self);
  const others = [...members].sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
  return sampleSlice(node.random, others, count);
}

function allOf({ entries, channels, withdrawals, verdicts }: Registry): ModelNews {
  const inOrder = <V>(of: ReadonlyMap<string, V>): V[] => keysInOrder(of).map((key) => of.get(key)!);
  return {
    entries: inOrder(entries),
    channels: inOrder(channels),
    withdrawals: inOrder(withdrawals),
    verdicts: inOrder(verdicts),
    asks: false,
  };
}

function countNews({ entries, channels, withdrawals, verdicts }: ModelNews): number {
  return entries.length + channels.length + withdrawals.length + verdicts.length;
}

/** Returns the documents of `all` that are not in `update`, compared by signature. */
function without(all: ModelNews, update: ModelNews): ModelNews {
  const rest = <V extends { readonly signature: string }>(of: readonly V[], from: readonly V[]): V[] =>
    of.filter(({ signature }) => !from.some((one) => one.signature === signature));
  return {
    entries: rest(all.entries, update.entries),
    channels: rest(all.channels, update.channels),
    withdrawals: rest(all.withdrawals, update.withdrawals),
    verdicts: rest(all.verdicts, update.verdicts),
    asks: false,
  };
}

/** Returns an order-independent checksum of the registry. */
export function registryChecksum(registry: Registry): string {
  const sum = new Digest();
  const each = new Digest();
  const { entries, channels, withdrawals, verdicts } = registry;
  for (const documents of [entries, channels, withdrawals, verdicts])
    for (const { signature } of documents.values()) {
      each.clear().text(signature);
      sum.add(each.high, each.low);
    }
  return sum.hex();
}
