import { runningUs, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  CHUNK,
  HOLDER,
  MODEL_PAGE,
  type FIND_HOLDERS,
  type PAGE_WANTED,
  type CHUNK_WANTED,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { reply } from '../base/send.ts';
import type { ChunkReply, Holder, PageReply } from '../schema/model-bodies.ts';
import { entryOf, type ModelHost } from './model-state.ts';
import { extendRelay, requestRelay, maySendCopy } from './relay.ts';
import { hasCompleteCopy, refOfChunk } from './local-copies.ts';
import type { Peer } from '../kernel/peers.ts';
import { ownTrust } from '../trust/attestation.ts';
import { isPermitted } from '../trust/permissions.ts';

/** Tells the caller whether this node can serve a version, and promises to keep the copy for a while if asked to. */
export function onFindHolders(step: Step, host: ModelHost, envelope: Envelope<typeof FIND_HOLDERS>): void {
  const { node, now } = step;
  const { id, isToKeep, isToPass } = envelope.body;
  if (isToPass) requestRelay(node, host, now, envelope.from, id);
  const has = maySeed(node, host, now, envelope.from, id);
  // Promise nothing while removing this copy. Otherwise two nodes could each rely on the other's copy and remove both.
  const keeps = isToKeep && has && host.removal?.id !== id;
  if (keeps) host.kept.set(id, runningUs(now) + node.config.parameters.keepCopyUs);
  const { region } = node.config.manifest;
  const body: Holder = { id, region, isWhole: has, keeps, busy: host.handed };
  reply(step, envelope, HOLDER, body);
}

export function onPageWanted(step: Step, host: ModelHost, envelope: Envelope<typeof PAGE_WANTED>): void {
  const { id, page } = envelope.body;
  const has = maySeed(step.node, host, step.now, envelope.from, id);
  const held = has ? (host.held.get(id)!.pages[page] ?? null) : null;
  if (held === null) {
    denyHolding(step, host, envelope, id);
    return;
  }
  const body: PageReply = { id, page, hashes: held.hashes };
  reply(step, envelope, MODEL_PAGE, body);
}

export function onChunkWanted(step: Step, host: ModelHost, envelope: Envelope<typeof CHUNK_WANTED>): void {
  const { node, now } = step;
  const { id, page, place } = envelope.body;
  const entry = entryOf(host, id);
  const has = maySeed(node, host, now, envelope.from, id);
  const hash = has ? host.held.get(id)!.pages[page]?.hashes.hashes[place] : undefined;
  const chunk = entry === null || hash === undefined ? null : refOfChunk(entry, page, place, hash);
  if (chunk === null) {
    denyHolding(step, host, envelope, id);
    return;
  }
  host.handed++;
  extendRelay(node, host, now, id);
  const body: ChunkReply = { id, page, place, chunk };
  reply(step, envelope, CHUNK, body);
}

/** Returns true if this node has a complete copy, is trusted to serve it (R8.1-2), and may send it to `to`. */
function maySeed(node: Node, host: ModelHost, now: Now, to: Peer, id: string): boolean {
  if (!maySendCopy(node, host, now, to, id)) return false;
  return hasCompleteCopy(host, id) && isPermitted(ownTrust(node, now), 'seed-model');
}

function denyHolding(step: Step, host: ModelHost, envelope: Envelope, id: string): void {
  const { region } = step.node.config.manifest;
  const body: Holder = { id, region, isWhole: false, keeps: false, busy: host.handed };
  reply(step, envelope, HOLDER, body);
}
