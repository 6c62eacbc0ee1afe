/** Submits HTTP inference requests to the core, on behalf of their signer or else the gateway's default user. */
import { createHash } from 'node:crypto';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { Envelope, createEnvelope } from '../../../core/kernel/envelope.ts';
import type { UsageRecord } from '../../../core/economy/ledger/documents.ts';
import { RECEIPT } from '../../../core/economy/usage/metering.ts';
import { priorityAt } from '../../../core/economy/usage/account-status.ts';
import {
  ANSWER,
  ASK,
  CANCEL,
  PIECE,
  REFUSED,
  type Answer,
  type Piece,
  type Refused,
} from '../../../core/schema/kinds.ts';
import {
  ERROR_CODES,
  INVALID_REQUEST,
  OK,
  OVERLOADED,
  UNKNOWN_OUTCOME,
  type ErrorCode,
} from '../../../core/schema/outcomes.ts';
import { PRIORITIES, type Priority } from '../../../core/schema/priority.ts';
import { extraRememberUs, MAX_STREAM_US, type RequestSpec } from '../../../core/schema/request-spec.ts';
import { decodePiece, encodeTask } from '../../devices/payloads.ts';
import { imagesOf, type Task, type TextDelta, type TextDetails } from '../../inference/task.ts';
import type { Reply } from '../agents/agent-calls.ts';
import { AgentOwner } from '../agents/agent-owner.ts';
import { BatchBills } from './batch-bills.ts';
import { conversationOf, partitionOf } from './cache-partitions.ts';
import { IdempotencyKeys, requestIdOfKey } from '../base/idempotency-keys.ts';
import type { Identity } from '../../base/identity.ts';
import type { LiveNode, LocalUser } from '../../node/live-node.ts';

export interface InferenceRequest {
  readonly model: string;
  readonly task: Task;
  /** 0 means as many as the model's context allows. */
  readonly maxTokens: number;
  readonly isStreamed: boolean;
  /** 1 experimental … 4 verified. */
  readonly minTrust: number;
  readonly regions: readonly string[];
  readonly deadlineMs: number;
  /** Expiry by the client's clock, which stays the same across retries (R2-7). */
  readonly untilMs?: number;
  /** The API key and the client's own scope, such as its `user` field, subdivide an account's prompt cache. */
  readonly apiKeyId?: string;
  readonly cacheScope?: string;
}

/** An HTTP request that waits for an answer. */
export interface Client {
  /** How much of the deadline has already passed. */
  readonly waitedMs?: number;
  /** For a part of a split batch: the batch's number, from `BatchBills`. */
  readonly batch?: number | undefined;
  /** Aborted when the client disconnects. The request is cancelled once no client waits for it (R5.3-6). */
  readonly signal?: AbortSignal;
  /** Receives the pieces of a streamed answer in order. The final answer may contain more text than the pieces did. */
  readonly onPiece?: (text: string, piece: Piece, details: TextDetails) => void;
}

interface RequestKey {
  readonly person: Peer;
  readonly boot: number;
  readonly n: number;
}

export interface RequestOutcome extends RequestKey {
  readonly question: InferenceRequest;
  readonly askedWallUs: number;
  readonly endedWallUs: number;
  /** The time until the first piece of a streamed answer arrived. Absent if none did. */
  readonly firstTokenUs?: number;
  readonly code: ErrorCode;
  readonly answer: Answer | null;
  readonly refused: Refused | null;
  /** The request as the core received it, if it did. */
  readonly spec?: RequestSpec | undefined;
  /** Present if the cluster bills for usage and the caller has an account. */
  readonly receipt: UsageRecord | null;
  /** The request's priority class, or null if the cluster does not bill. */
  readonly priority: Priority | null;
}

interface PendingRequest extends RequestKey {
  readonly question: InferenceRequest;
  readonly askedWallUs: number;
  readonly waiters: { readonly client: Client; readonly resolve: (ending: RequestOutcome) => void }[];
  /** Differs for each streamed call, so that the core can distinguish a reused key from a retransmission (R5.3-5). */
  readonly attempt: number;
  timer: NodeJS.Timeout;
  spec?: RequestSpec;
  hasPieces: boolean;
  firstTokenUs?: number;
  /** True if an earlier request with the same key was already counted. */
  readonly isRepeated: boolean;
  /** Null if the cluster does not bill. */
  readonly priority: Priority | null;
  receipt: UsageRecord | null;
}

/** If no outcome arrives this long after the deadline, the result is UNKNOWN_OUTCOME. */
const PATIENCE_MS = 5_000;
/** The gateway has no tokenizer. This estimate serves routing, and the model's own count is billed. */
const BYTES_PER_TOKEN = 4;
/** An image's tokens depend on the model, and hardly on the size of its file. */
const TOKENS_PER_IMAGE = 500;

export class GatewayUser implements LocalUser {
  readonly peer: Peer;
  /** Counts of finished requests, by OK or error code. */
  readonly outcomes = new Map<string, number>();
  /** Counts of served and failed requests by priority class, if the cluster bills. */
  readonly answered = new Map<string, number>();
  readonly unanswered = new Map<string, number>();
  /** The default user's agents. */
  readonly owner: AgentOwner;
  readonly batches: BatchBills;
  private readonly live: LiveNode;
  private readonly onEnded: (ending: RequestOutcome) => void;
  private readonly open = new Map<string, PendingRequest>();
  private readonly keys: IdempotencyKeys;
  /** Idempotency keys of signed requests. */
  private readonly keysOfOthers: IdempotencyKeys;
  /** On a retry the core repeats its cached answer without the receipt. So receipts are kept here for as long as their answers. */
  private readonly receipts = new WeakMap<Answer, UsageRecord>();
  private nextN = 1;
  private nextAttempt = 1;

  constructor(live: LiveNode, identity: Identity, onEnded: (ending: RequestOutcome) => void) {
    this.live = live;
    this.onEnded = onEnded;
    this.peer = live.ids.peerOf(identity.id);
    const rememberMs = live.driver.node.config.parameters.rememberUs / 1_000;
    this.keys = new IdempotencyKeys(rememberMs);
    this.keysOfOthers = new IdempotencyKeys(rememberMs);
    this.batches = new BatchBills(live.driver);
    this.owner = new AgentOwner(live, identity, this.keys, () => this.nextN++);
  }

  get openCount(): number {
    return this.open.size + this.batches.openCount;
  }

  /** Submits a request. While it is remembered, the same key returns the same outcome (R5.3-2) or, if misused, throws KeyReused. */
  ask(question: InferenceRequest, key: string | null, client: Client = {}): Promise<RequestOutcome> {
    const known = key === null ? undefined : this.keys.find(key, question);
    const n = known ?? this.nextN++;
    if (key !== null && known === undefined) this.keys.remember(key, n, question, this.extraMsOf(question));
    const asked = { person: this.peer, boot: client.batch ?? this.live.bootNumber, n };
    return this.keepForRetry(key, this.begin(asked, question, client, known !== undefined));
  }

  /** Like `ask`, for a signed request. The same key identifies the same request at every gateway. */
  askFor(
    person: Peer,
    question: InferenceRequest,
    key: string | null,
    client: Client,
  ): Promise<RequestOutcome> {
    const place = `${person} ${key}`;
    const isKnown = key !== null && this.keysOfOthers.find(place, question) !== undefined;
    // Nodes cache answers by request id without knowing the key, so the id must also depend on the request's content.
    const name =
      key === null ? null : JSON.stringify([key, question.model, question.task, question.maxTokens]);
    const personId = this.live.ids.idOf(person);
    const { boot, n } = requestIdOfKey(personId, name);
    const asked = { person, boot: client.batch ?? boot, n };
    if (key !== null && !isKnown)
      this.keysOfOthers.remember(place, asked.n, question, this.extraMsOf(question));
    // The usage record's id contains the prompt's hash, so a retry through another gateway must use the same salt (R2-7).
    const salt = key === null ? undefined : createHash('sha256').update(`salt ${personId} ${key}`).digest();
    return this.keepForRetry(key, this.begin(asked, question, client, isKnown, salt));
  }

  /** Sends a feature's message, and resolves to the reply, or to null on timeout. */
  say<K extends Kind>(kind: K, body: BodyFor<K>, ms: number): Promise<Reply | null> {
    const id = { owner: this.peer, boot: this.live.bootNumber, n: this.nextN++ };
    return this.owner.calls.ask(id, kind, body, ms);
  }

  receive(envelope: Envelope): void {
    if (!this.owner.calls.receive(envelope)) this.hear(envelope);
  }

  /** Handles a reply. Returns false if no open request matches it. */
  hear(envelope: Envelope): boolean {
    if (this.batches.hear(envelope)) return true;
    const { kind, to, origin, originBoot, n, body } = envelope;
    const id = keyOf({ person: origin, boot: originBoot, n });
    const open = this.open.get(id);
    // Messages about the request to other nodes also pass through here.
    if (open === undefined || to !== origin) return false;
    if (kind === RECEIPT) open.receipt = body;
    else if (kind === PIECE) this.relay(id, open, body);
    // Defer, because the receipt follows the answer in the same step.
    else if (kind === ANSWER) queueMicrotask(() => this.end(id, OK, body, null));
    else if (kind === REFUSED) {
      const refused = body;
      this.end(id, refused.code, null, refused);
    }
    return true;
  }

  /** Ends all open requests with UNKNOWN_OUTCOME. */
  close(): void {
    for (const id of [...this.open.keys()]) this.end(id, UNKNOWN_OUTCOME, null, null);
    this.batches.stop();
    this.owner.calls.close();
  }

  private extraMsOf(question: InferenceRequest): number {
    const leftUs = (untilMsOf(question, question.deadlineMs) - Date.now()) * 1_000;
    return extraRememberUs(leftUs, this.live.driver.node.config.parameters) / 1_000;
  }

  /** Keeps an answer's bytes for as long as a retry with the same key may ask for them. */
  private async keepForRetry(key: string | null, pending: Promise<RequestOutcome>): Promise<RequestOutcome> {
    const outcome = await pending;
    if (key !== null && outcome.answer !== null)
      this.live.contents.prolong(outcome.answer.answer.hash, this.extraMsOf(outcome.question));
    return outcome;
  }

  private begin(
    asked: RequestKey,
    question: InferenceRequest,
    client: Client,
    isRepeated: boolean,
    salt?: Uint8Array,
  ): Promise<RequestOutcome> {
    const id = keyOf(asked);
    return new Promise((resolve) => {
      const already = this.open.get(id);
      if (already?.hasPieces === true) return resolve(refuseKeyInUse(already));
      const leftMs = Math.max(1, question.deadlineMs - (client.waitedMs ?? 0));
      const open: PendingRequest = already ?? {
        ...asked,
        question,
        askedWallUs: Date.now() * 1_000,
        waiters: [],
        attempt: question.isStreamed ? this.nextAttempt++ : 0,
        timer: this.timeOutAfter(id, leftMs),
        hasPieces: false,
        isRepeated,
        priority: priorityAt(this.live.driver.node, asked.person, Date.now() * 1_000),
        receipt: null,
      };
      open.waiters.push({ client, resolve });
      if (already === undefined) {
        this.open.set(id, open);
        const detail = this.submit(open, leftMs, salt);
        if (detail !== null)
          return this.end(id, OVERLOADED, null, {
            code: OVERLOADED,
            retryAfterUs: 1_000_000,
            detail,
            rejected: [],
          });
      }
      const cancel = (): void => {
        const isAbandoned = open.waiters.every((waiter) => waiter.client.signal?.aborted === true);
        if (isAbandoned && this.open.get(id) === open) this.send(open, CANCEL, {});
      };
      if (client.signal?.aborted === true) cancel();
      else client.signal?.addEventListener('abort', cancel);
    });
  }

  private timeOutAfter(id: string, ms: number): NodeJS.Timeout {
    return setTimeout(() => this.end(id, UNKNOWN_OUTCOME, null, null), ms + PATIENCE_MS);
  }

  /** Hands the request to the core. Returns why the gateway cannot take it, or null. */
  private submit(open: PendingRequest, leftMs: number, salt?: Uint8Array): string | null {
    const { question } = open;
    const cachePartition = this.findPartition(open);
    const task = { ...question.task, ...(cachePartition !== null && { cachePartition }) };
    const prompt = this.live.contents.put(encodeTask(task, salt));
    if (prompt === null) return "the gateway's content buffer is full; retry later";
    const spec: RequestSpec = {
      model: question.model,
      prompt,
      contextTokens: estimateTokens(task, prompt.sizeBytes),
      maxTokens: question.maxTokens,
      minTrust: question.minTrust,
      allowedRegions: question.regions as string[],
      pods: [],
      ...(cachePartition !== null && { conversation: conversationOf(cachePartition, question.model, task) }),
      timeLeftUs: Math.ceil(leftMs * 1_000),
      notAfterWallUs: Math.ceil(untilMsOf(question, leftMs) * 1_000),
      ...(question.isStreamed ? { isStreamed: true } : {}),
      // Only a request with an idempotency key has a fixed salt.
      ...(salt !== undefined && question.untilMs === undefined && { hasNoExpiry: true }),
    };
    open.spec = spec;
    const reason = this.send(open, ASK, spec);
    return reason === null ? null : `the gateway cannot take the request: ${reason}`;
  }

  /** Plain text has no partition, because its retry through another gateway must have the same hash (R2-7). */
  private findPartition({ person, question: { task, apiKeyId, cacheScope } }: PendingRequest): string | null {
    if (task.kind !== 'chat' && task.kind !== 'complete') return null;
    const isAnonymous = person === this.peer && apiKeyId === undefined;
    if (isAnonymous && this.live.config.launch?.isSingleUser !== true) return null;
    return partitionOf(this.live.ids.idOf(person), apiKeyId, cacheScope);
  }

  private send<K extends Kind>(
    { person, boot, n, attempt }: PendingRequest,
    kind: K,
    body: BodyFor<K>,
  ): string | null {
    const { driver } = this.live;
    const header = { from: person, origin: person, to: driver.node.self, originBoot: boot, n, attempt };
    const envelope = createEnvelope(header, kind, body);
    this.live.prompts.track(envelope);
    return driver.deliverOwn(envelope);
  }

  private relay(id: string, open: PendingRequest, piece: Piece): void {
    if (!open.hasPieces) {
      open.hasPieces = true;
      open.firstTokenUs = Math.max(0, Date.now() * 1_000 - open.askedWallUs);
      clearTimeout(open.timer);
      open.timer = this.timeOutAfter(id, MAX_STREAM_US / 1_000);
    }
    let delta: TextDelta;
    try {
      delta = decodePiece(this.live.contents.get(piece.content) ?? new Uint8Array());
    } catch {
      // The piece from the serving node is unusable. Cancel, because skipping it would leave a gap in the text.
      this.send(open, CANCEL, {});
      return this.end(id, UNKNOWN_OUTCOME, null, null);
    }
    for (const { client } of open.waiters) client.onPiece?.(delta.text, piece, delta);
  }

  private end(id: string, code: ErrorCode, answer: Answer | null, refused: Refused | null): void {
    const ended = this.open.get(id);
    if (ended === undefined) return;
    this.open.delete(id);
    const { timer, waiters, isRepeated, person, boot, n, question, askedWallUs, priority } = ended;
    clearTimeout(timer);
    const receipt = ended.receipt ?? (answer === null ? null : (this.receipts.get(answer) ?? null));
    if (answer !== null && receipt !== null) this.receipts.set(answer, receipt);
    const { firstTokenUs } = ended;
    const times = {
      askedWallUs,
      endedWallUs: Date.now() * 1_000,
      ...(firstTokenUs !== undefined && { firstTokenUs }),
    };
    const ending: RequestOutcome = {
      person,
      boot,
      n,
      question,
      priority,
      spec: ended.spec,
      ...times,
      code,
      answer,
      refused,
      receipt,
    };
    if (!isRepeated) {
      countIn(this.outcomes, ERROR_CODES[code]!);
      if (priority !== null) countIn(code === OK ? this.answered : this.unanswered, PRIORITIES[priority]!);
      this.onEnded(ending);
    }
    for (const { resolve } of waiters) resolve(ending);
  }
}

function refuseKeyInUse({ person, boot, n, question, priority }: PendingRequest): RequestOutcome {
  const detail = 'the stream of this Idempotency-Key has already begun; use a new key';
  const refused = { code: INVALID_REQUEST, retryAfterUs: 0, detail, rejected: [] };
  const nowUs = Date.now() * 1_000;
  const outcome = { code: INVALID_REQUEST, answer: null, refused, receipt: null };
  return { person, boot, n, question, priority, askedWallUs: nowUs, endedWallUs: nowUs, ...outcome };
}

function estimateTokens(task: Task, sizeBytes: number): number {
  const images = imagesOf(task);
  const textBytes = images.reduce((rest, url) => rest - url.length, sizeBytes);
  return Math.ceil(textBytes / BYTES_PER_TOKEN) + images.length * TOKENS_PER_IMAGE;
}

function countIn(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** Returns the client's expiry time, or else the deadline. */
function untilMsOf({ untilMs }: InferenceRequest, leftMs: number): number {
  return untilMs ?? Date.now() + leftMs;
}

function keyOf({ person, boot, n }: RequestKey): string {
  return `${person}/${boot}/${n}`;
}
