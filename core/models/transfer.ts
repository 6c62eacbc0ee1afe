import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { sampleSlice } from '../kernel/rng.ts';
import { NEVER_US } from '../kernel/time.ts';
import { liveMembersOf } from '../membership/members.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  CHUNK_WANTED,
  FIND_HOLDERS,
  NOTE_LIED,
  PAGE_WANTED,
  type HOLDER,
  type MODEL_PAGE,
  type CHUNK,
  type CONTENT_FALSE,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { note, send } from '../base/send.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { MAX_PAGE, type ModelEntry } from '../schema/model-documents.ts';
import { hasAllChunks, refOfChunk, storePage, takePage } from './local-copies.ts';
import type { FindHolders } from '../schema/model-bodies.ts';
import { notePulled } from './model-notes.ts';
import { entryOf, MAX_HOLDERS, type ModelHost, type Pull, type Wanted } from './model-state.ts';
import { canHold, findForeignSources, findTestSources, notifyWaiters } from './relay.ts';
import { stopPull, forget } from './pull.ts';
import { check } from '../kernel/check.ts';

export function nextPullUs({ pull }: ModelHost): number {
  if (pull === null) return NEVER_US;
  let nextUs = pull.nextAskUs;
  for (const { dueUs } of pull.wanted) nextUs = Math.min(nextUs, dueUs);
  return nextUs;
}

/** Drops the holders that have timed out, until the next search, and continues the pull. */
export function onPullAlarm(step: Step, host: ModelHost): void {
  const { pull } = host;
  if (pull === null) return;
  const late = pull.wanted.filter(({ dueUs }) => step.now.monoUs >= dueUs);
  if (late.length > 0) {
    pull.wanted = pull.wanted.filter((one) => !late.includes(one));
    for (const { holder } of late) dropHolder(pull, holder);
  }
  if (late.length > 0 || step.now.monoUs >= pull.nextAskUs) proceed(step, host, pull);
  if (check === null) return;
  const isRetried = pull.holders.some(({ peer }) => late.some(({ holder }) => holder === peer));
  check('pulls-proceed', !isRetried, 'a download keeps a holder that has timed out');
  // A concurrent upload may complete the copy in place of the download.
  if (host.stocking.length > 0) return;
  const isWaiting =
    pull.wanted.length === 0
      ? pull.nextAskUs < NEVER_US && pull.holders.length === 0
      : pull.wanted.every(({ storing, dueUs }) => storing !== 0 || dueUs < NEVER_US);
  check('pulls-proceed', isWaiting, 'a download waits without a timeout, or ignores its holders');
  for (const page of host.held.get(pull.id)!.pages)
    check('pulls-proceed', page?.count === page?.have.filter(Boolean).length, 'chunks are miscounted');
}

export function onHolder(step: Step, host: ModelHost, envelope: Envelope<typeof HOLDER>): void {
  const { pull } = host;
  const { id, region, isWhole, busy } = envelope.body;
  const { from } = envelope;
  if (pull === null || pull.id !== id) return;
  const entry = entryOf(host, id);
  if (!isWhole) {
    dropHolder(pull, from);
    pull.wanted = pull.wanted.filter(({ holder, storing }) => holder !== from || storing !== 0);
  } else if (
    entry !== null &&
    isRegionAllowed(entry.regions, region) &&
    !host.liars.includes(from) &&
    canHold(step.node, host, step.now, from, id) &&
    !pull.holders.some(({ peer }) => peer === from) &&
    pull.holders.length < MAX_HOLDERS
  ) {
    pull.holders.push({ peer: from, busy, given: 0 });
  }
  check?.(
    'pulls-proceed',
    isWhole || pull.holders.every(({ peer }) => peer !== from),
    'a download keeps a holder that lacks the version',
  );
  proceed(step, host, pull);
}

export function onModelPage(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL_PAGE>): void {
  const { id, page, hashes } = envelope.body;
  const found = takeWanted(step.node, host, envelope, id, page, MAX_PAGE);
  if (found === null) return;
  const { pull, wanted, entry } = found;
  const held = host.held.get(id)!;
  if (takePage(step.node, held, entry, page, hashes.hashes)) {
    wanted.storing = storePage(step, entry, id, held, page);
    wanted.dueUs = NEVER_US;
  } else rejectHolder(step, host, pull, wanted);
  proceed(step, host, pull);
}

export function onChunk(step: Step, host: ModelHost, envelope: Envelope<typeof CHUNK>): void {
  const { id, page, place, chunk } = envelope.body;
  const found = takeWanted(step.node, host, envelope, id, page, place);
  if (found === null) return;
  const { pull, wanted, entry } = found;
  const held = host.held.get(id)!;
  const list = held.pages[page]!;
  const due = refOfChunk(entry, page, place, list.hashes.hashes[place]);
  // The driver has verified the bytes against the chunk's own hash. Check that it is the chunk that was requested.
  if (chunk.hash !== due.hash || chunk.sizeBytes !== due.sizeBytes || chunk.keyId !== 0) {
    mark('chunk-wrong');
    rejectHolder(step, host, pull, wanted);
  } else {
    list.have[place] = true;
    list.count++;
    wanted.storing = storePage(step, entry, id, held, page);
    wanted.dueUs = NEVER_US;
  }
  proceed(step, host, pull);
}

/** The driver dropped a chunk whose bytes did not match its own hash: blame the holder that sent it. */
export function onCorruptChunk(step: Step, host: ModelHost, envelope: Envelope<typeof CONTENT_FALSE>): void {
  const { pull } = host;
  const { peer } = envelope.body;
  const wanted = pull?.wanted.find(
    ({ holder, n, storing }) => holder === peer && n === envelope.n && storing === 0,
  );
  if (pull === null || wanted === undefined || envelope.originBoot !== step.node.bootCount) {
    countRefusal(step.node, REFUSAL_LATE);
    return;
  }
  rejectHolder(step, host, pull, wanted);
  proceed(step, host, pull);
}

/** Returns the outstanding request that this reply matches, or null. */
function takeWanted(
  node: Node,
  { pull, registry }: ModelHost,
  { from, n, originBoot }: Envelope,
  id: string,
  page: number,
  place: number,
): { pull: Pull; wanted: Wanted; entry: ModelEntry } | null {
  const wanted = pull?.wanted.find(
    (one) =>
      one.holder === from && one.n === n && one.page === page && one.place === place && one.storing === 0,
  );
  const entry = registry.entries.get(id);
  if (
    pull === null ||
    pull.id !== id ||
    wanted === undefined ||
    entry === undefined ||
    originBoot !== node.bootCount
  ) {
    countRefusal(node, REFUSAL_LATE);
    return null;
  }
  return { pull, wanted, entry };
}

/** Handles the disk's reply for a pulled item. Returns false if the STORE does not belong to the pull. */
export function onPullStored(step: Step, host: ModelHost, n: number, condition: number): boolean {
  const { pull } = host;
  const wanted = pull?.wanted.find(({ storing }) => storing === n);
  if (pull === null || wanted === undefined) return false;

  pull.wanted.splice(pull.wanted.indexOf(wanted), 1);
  if (condition === DISK_FINE) pull.tries = 0;
  const held = host.held.get(pull.id)!;
  if (condition !== DISK_FINE) {
    forget(host, pull, wanted);
    pull.restUntilUs = pull.nextAskUs = step.now.monoUs + backOffUs(step.node, pull);
    pull.tries++;
    pull.holders = [];
    check?.(
      'pulls-proceed',
      !held.pages[wanted.page]?.have[wanted.place],
      'an unstored chunk counts as fetched',
    );
    return true;
  }
  if (pull.wanted.every(({ storing }) => storing === 0) && hasAllChunks(held)) {
    held.isWhole = true;
    notePulled(step, host, pull);
    notifyWaiters(step, host, pull.id);
    stopPull(host);
    host.nextLookUs = step.now.monoUs;
    return true;
  }
  proceed(step, host, pull);
  return true;
}

/** Requests missing items up to the concurrency limit, and searches for holders if none is known. */
function proceed(step: Step, host: ModelHost, pull: Pull): void {
  const { parameters } = step.node.config;
  pull.nextAskUs = NEVER_US;
  while (pull.wanted.length < parameters.pullInFlight) {
    const missing = findMissing(host, pull);
    if (missing === null) return;
    const holder = chooseHolder(pull);
    if (holder === null) {
      if (pull.wanted.length > 0) return;
      if (step.now.monoUs >= pull.restUntilUs) lookForHolders(step, host, pull);
      pull.nextAskUs = pull.restUntilUs;
      return;
    }
    const { id } = pull;
    const { page, place } = missing;
    const n =
      place === MAX_PAGE
        ? send(step, PAGE_WANTED, holder, { id, page })
        : send(step, CHUNK_WANTED, holder, { id, page, place });
    pull.wanted.push({ holder, n, page, place, dueUs: step.now.monoUs + parameters.chunkUs, storing: 0 });
    check?.('pulls-proceed', pull.wanted.length <= parameters.pullInFlight, 'too many chunks are in flight');
  }
}

/** Returns the first page or chunk that is neither stored nor requested. */
function findMissing(host: ModelHost, pull: Pull): { page: number; place: number } | null {
  const { pages } = host.held.get(pull.id)!;
  const isWanted = (page: number, place: number): boolean =>
    pull.wanted.some((one) => one.page === page && one.place === place);
  for (let page = 0; page < pages.length; page++) {
    const list = pages[page];
    if (list === null) {
      if (!isWanted(page, MAX_PAGE)) return { page, place: MAX_PAGE };
      continue;
    }
    // Do not request a page's chunks until the page itself is on disk.
    if (list.count === list.have.length || isWanted(page, MAX_PAGE)) continue;
    for (let place = 0; place < list.have.length; place++)
      if (!list.have[place] && !isWanted(page, place)) return { page, place };
  }
  return null;
}

/** Chooses the least loaded holder, counting this pull's requests. Each holder gets one request at a time. */
function chooseHolder(pull: Pull): Peer | null {
  let best: Pull['holders'][number] | null = null;
  for (const holder of pull.holders) {
    if (pull.wanted.some((one) => one.holder === holder.peer && one.storing === 0)) continue;
    if (best === null || holder.busy + holder.given < best.busy + best.given) best = holder;
  }
  if (best === null) return null;
  best.given++;
  return best.peer;
}

/** Searches for a complete copy with backoff: first on compute nodes, then also through local and peered bridges. */
function lookForHolders(step: Step, host: ModelHost, pull: Pull): void {
  const { node, now } = step;
  pull.restUntilUs = now.monoUs + backOffUs(node, pull);
  const isAskingBridges = pull.tries > 0;
  const isBridge = node.bridge !== null;
  pull.tries++;

  const others = sampleSlice(
    node.random,
    liveMembersOf(node, 'compute').filter((peer) => isAskable(node, host, peer)),
    node.config.parameters.askHolders,
  );
  const beyond = isBridge ? findForeignSources(node, host, now, pull.id) : [];
  const bridges = isAskingBridges
    ? liveMembersOf(node, 'bridge').filter((peer) => !others.includes(peer))
    : [];
  const ask = (peers: readonly Peer[], isToPass: boolean): void => {
    const body: FindHolders = { id: pull.id, isToKeep: false, isToPass };
    for (const to of peers) if (isAskable(node, host, to)) send(step, FIND_HOLDERS, to, body);
  };
  ask([...others, ...beyond], true);
  ask(findTestSources(node, host, pull.id), false);
  // A bridge never asks another local bridge to fetch a version on its behalf.
  ask(bridges, !isBridge);

  check?.(
    'pulls-proceed',
    pull.tries === 1 || liveMembersOf(node, 'bridge').every((peer) => [...others, ...bridges].includes(peer)),
    'a repeated search for holders omits a bridge',
  );
  check?.(
    'pulls-proceed',
    pull.restUntilUs <= now.monoUs + node.config.parameters.pullWaitMostUs,
    'the search for holders backs off for too long',
  );
}

function isAskable(node: Node, { liars: byzantinePeers }: ModelHost, peer: Peer): boolean {
  return peer !== node.self && !byzantinePeers.includes(peer);
}

function backOffUs(node: Node, { tries }: Pull): number {
  const { pullWaitUs, pullWaitMostUs } = node.config.parameters;
  return Math.min(pullWaitMostUs, pullWaitUs * 2 ** Math.min(tries, 16));
}

/** Reports a holder that served corrupt data, and stops using it (R7.2-1). */
function rejectHolder(step: Step, host: ModelHost, pull: Pull, wanted: Wanted): void {
  pull.wanted.splice(pull.wanted.indexOf(wanted), 1);
  dropHolder(pull, wanted.holder);
  if (host.liars.length === MAX_HOLDERS) host.liars.shift();
  host.liars.push(wanted.holder);
  note(step, null, NOTE_LIED, wanted.holder);
}

function dropHolder(pull: Pull, peer: Peer): void {
  pull.holders = pull.holders.filter((holder) => holder.peer !== peer);
}
