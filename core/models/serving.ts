import type { Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { CHUNK, HOLDER, MODEL_PAGE } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { reply } from '../base/send.ts';
import type { ChunkReply, ChunkWanted, FindHolders, Holder, PageReply } from '../schema/model-bodies.ts';
import { entryOf, type ModelHost } from './model-state.ts';
import { extendRelay, requestRelay, maySendCopy } from './relay.ts';
import { hasCompleteCopy, refOfChunk } from './local-copies.ts';
import type { Peer } from '../kernel/peers.ts';
import { ownTrust } from '../trust/attestation.ts';
import { isPermitted } from '../trust/permissions.ts';

/** Tells the caller whether this node can serve a version, and promises to keep the copy for a while if asked to. */
export function onFindHolders(node: Node, host: ModelHost, now: Now, out: Outbox, envelope: Envelope): void {
  const { id, isToKeep, isToPass } = envelope.body as FindHolders;
  if (isToPass) requestRelay(node, host, now, envelope.from, id);
  const has = maySeed(node, host, now, envelope.from, id);
  // Promise nothing while removing this copy. Otherwise two nodes could each rely on the other's copy and remove both.
  const keeps = isToKeep && has && host.removal?.id !== id;
  if (keeps) host.kept.set(id, now.monoUs + node.config.parameters.keepCopyUs);
  const { region } = node.config.manifest;
  const body: Holder = { id, region, isWhole: has, keeps, busy: host.handed };
  reply(node, out, envelope, HOLDER, body);
}

export function onPageWanted(node: Node, host: ModelHost, now: Now, out: Outbox, envelope: Envelope): void {
  const { id, page } = envelope.body as { id: string; page: number };
  const has = maySeed(node, host, now, envelope.from, id);
  const held = has ? (host.held.get(id)!.pages[page] ?? null) : null;
  if (held === null) {
    denyHolding(node, host, out, envelope, id);
    return;
  }
  const body: PageReply = { id, page, hashes: held.hashes };
  reply(node, out, envelope, MODEL_PAGE, body);
}

export function onChunkWanted(node: Node, host: ModelHost, now: Now, out: Outbox, envelope: Envelope): void {
  const { id, page, place } = envelope.body as ChunkWanted;
  const entry = entryOf(host, id);
  const has = maySeed(node, host, now, envelope.from, id);
  const hash = has ? host.held.get(id)!.pages[page]?.hashes.hashes[place] : undefined;
  const chunk = entry === null || hash === undefined ? null : refOfChunk(entry, page, place, hash);
  if (chunk === null) {
    denyHolding(node, host, out, envelope, id);
    return;
  }
  host.handed++;
  extendRelay(node, host, now, id);
  const body: ChunkReply = { id, page, place, chunk };
  reply(node, out, envelope, CHUNK, body);
}

/** Returns true if this node has a complete copy, is trusted to serve it (R8.1-2), and may send it to `to`. */
function maySeed(node: Node, host: ModelHost, now: Now, to: Peer, id: string): boolean {
  if (!maySendCopy(node, host, now, to, id)) return false;
  return hasCompleteCopy(host, id) && isPermitted(ownTrust(node, now), 'seed-model');
}

function denyHolding(node: Node, host: ModelHost, out: Outbox, envelope: Envelope, id: string): void {
  const { region } = node.config.manifest;
  const body: Holder = { id, region, isWhole: false, keeps: false, busy: host.handed };
  reply(node, out, envelope, HOLDER, body);
}
