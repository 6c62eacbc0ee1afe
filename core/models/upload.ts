/** A publisher uploads a version to its first holder in pages of chunks (R7.1-1). Each is acknowledged once on disk. */
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { HOLDER, REFUSED, type MODEL_STOCK } from '../schema/kinds.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import type { Node, Step } from './node.ts';
import { reply } from '../base/send.ts';
import {
  isRetryable,
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  NOT_ADMITTED,
  OVERLOADED,
  type ErrorCode,
} from '../schema/outcomes.ts';
import { countOnPage } from '../schema/model-documents.ts';
import { hashOfPage, idOfEntry } from './hashes.ts';
import {
  hasAllChunks,
  heldBytes,
  isAllowedHere,
  hasCompleteCopy,
  openLocalCopy,
  refOfChunk,
  storePage,
  takePage,
} from './local-copies.ts';
import type { Holder, PageUpload } from '../schema/model-bodies.ts';
import { MAX_UPLOADS, type ModelHost } from './model-state.ts';
import { mergeModelDocuments } from './registry.ts';
import { stopPull } from './pull.ts';
import { because, type Reason } from '../wording/reason.ts';

const RETRY_US = 1_000_000;

export function onModelUpload(step: Step, host: ModelHost, envelope: Envelope<typeof MODEL_STOCK>): void {
  const { node, now } = step;
  const body = envelope.body;
  const { entry, page } = body;
  const id = idOfEntry(node.pure, entry);
  const refuse = (code: ErrorCode, detail: Reason): void => {
    if (code === NOT_ADMITTED) countRefusal(node, REFUSAL_UNADMITTED);
    reply(step, envelope, REFUSED, { ...refusal(code), detail });
  };

  if (envelope.from !== entry.publisher) return refuse(NOT_ADMITTED, because('publisher-only'));
  mergeModelDocuments(step, host, {
    entries: [entry],
    channels: [],
    withdrawals: [],
    verdicts: [],
    asks: false,
  });
  if (!host.registry.entries.has(id)) return refuse(NOT_ADMITTED, because('invalid-registry-entry'));
  if (!isAllowedHere(node, entry))
    return refuse(NO_ELIGIBLE_NODE, because('model-region', entry.name, node.config.manifest.region));

  const neededBytes = host.held.has(id) ? 0 : entry.sizeBytes;
  if (heldBytes(host) + neededBytes > node.config.modelDiskBytes)
    return refuse(NO_CAPABLE_NODE, because('model-storage-full'));
  if (host.stocking.length >= MAX_UPLOADS) return refuse(OVERLOADED, because('upload-limit'));
  if (!isValidUpload(node, body)) return refuse(NOT_ADMITTED, because('chunks-unsigned'));

  const held = openLocalCopy(host, id, entry);
  const known = held.pages[page];
  if (known !== null && known.count === known.have.length && !isUploading(host, id, page)) {
    reply(step, envelope, HOLDER, holderOf(node, host, id));
    return;
  }
  if (known === null) takePage(node, held, entry, page, body.hashes.hashes);
  const list = held.pages[page]!;
  list.have = list.have.map(() => true);
  list.count = list.have.length;

  const n = storePage(step, entry, id, held, page);
  host.stocking.push({ owed: replyAddressOf(envelope), id, page, n });
  host.nextLookUs = Math.min(host.nextLookUs, now.monoUs);
}

export function onUploadStored(step: Step, host: ModelHost, n: number, condition: number): void {
  const stocked = host.stocking.find((one) => one.n === n);
  if (stocked === undefined) return;
  host.stocking.splice(host.stocking.indexOf(stocked), 1);
  const { owed, id, page } = stocked;
  const held = host.held.get(id);
  if (held !== undefined && condition !== DISK_FINE) held.pages[page] = null;
  if (held === undefined || condition !== DISK_FINE) {
    replyTo(step, owed, REFUSED, { ...refusal(OVERLOADED), detail: because('disk-write-failed') });
    return;
  }
  if (hasAllChunks(held) && !host.stocking.some((one) => one.id === id)) {
    held.isWhole = true;
    // The upload has made a concurrent pull unnecessary.
    if (host.pull?.id === id) stopPull(host);
    host.nextLookUs = step.now.monoUs;
  }
  replyTo(step, owed, HOLDER, holderOf(step.node, host, id));
}

function isUploading({ stocking }: ModelHost, id: string, page: number): boolean {
  return stocking.some((one) => one.id === id && one.page === page);
}

/** Returns true if the page matches the signed entry, and the attached chunks match the page. */
function isValidUpload(node: Node, { entry, page, hashes, chunks }: PageUpload): boolean {
  if (hashOfPage(node.pure, hashes) !== entry.pages[page]) return false;
  if (hashes.hashes.length !== countOnPage(entry, page) || chunks.length !== hashes.hashes.length)
    return false;
  return hashes.hashes.every((hash, place) => {
    const due = refOfChunk(entry, page, place, hash);
    const { sizeBytes, keyId } = chunks[place];
    return chunks[place].hash === due.hash && sizeBytes === due.sizeBytes && keyId === due.keyId;
  });
}

function holderOf(node: Node, host: ModelHost, id: string): Holder {
  const { region } = node.config.manifest;
  return { id, region, isWhole: hasCompleteCopy(host, id), keeps: false, busy: host.handed };
}

function refusal(code: ErrorCode) {
  return { code, retryAfterUs: isRetryable(code) ? RETRY_US : 0, rejected: [] };
}
