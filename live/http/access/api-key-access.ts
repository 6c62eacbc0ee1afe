/** Authenticates API keys at a gateway, and runs inference requests within their limits. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { KEY_SPEND } from '../../../core/economy/api-keys/api-keys.ts';
import type { Grant } from '../../../core/economy/api-keys/documents.ts';
import { apiKeysIn, keyStatusOf, type KeyStatus } from '../../../core/economy/api-keys/key-status.ts';
import { createEnvelope } from '../../../core/kernel/envelope.ts';
import { boundGeneratedTokens, boundPromptTokens } from '../../../core/requests/token-bounds.ts';
import type { Answer, Refused } from '../../../core/schema/kinds.ts';
import { DEADLINE_EXCEEDED } from '../../../core/schema/outcomes.ts';
import { isRegionAllowed } from '../../../core/schema/regions.ts';
import { codeOf, type CodedReason } from '../../../core/wording/reason.ts';
import { isSecretOf, readToken } from '../../base/api-token.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { isCount } from '../base/ask-request.ts';
import { Denied } from './denied.ts';
import { KeyQuotas, type ApiKey } from './key-quotas.ts';
import { synchroniseKey } from './key-sync.ts';
import type { Client, GatewayUser, InferenceRequest, RequestOutcome } from '../inference/gateway-user.ts';

const MINUTE_MS = 60_000;
/** The longest wait for running requests to release a quota. Proxies commonly close a silent connection after a minute. */
const QUOTA_WAIT_MS = 30_000;
const QUOTA_RESERVED =
  "running requests have reserved the rest of this API key's quota; retry later, or give requests a lower limit of tokens";

const DENIALS: Readonly<Record<Exclude<KeyStatus, 'active'>, ConstructorParameters<typeof Denied>>> = {
  unknown: [
    401,
    'INVALID_API_KEY',
    'this API key is not valid here; check that it is complete and for this cluster',
  ],
  revoked: [
    401,
    'INVALID_API_KEY',
    'this API key has been revoked, by its owner, by an operator or after a node lost records; create another with `watershed key create`',
  ],
  expired: [401, 'INVALID_API_KEY', 'this API key has expired; create another with `watershed key create`'],
  'no-account': [
    403,
    'NOT_ADMITTED',
    'the account of this API key has ended; ask an operator to renew it, then create a new key',
  ],
  'used-up': [
    429,
    'INSUFFICIENT_QUOTA',
    'this API key has used up its quota; create another with `watershed key create`',
  ],
  unverified: [
    503,
    'NOT_READY',
    'this gateway cannot confirm that the API key is still valid, because it is cut off from its cluster or was moved or restored from a backup; retry, use another gateway or create a new key',
    1_000,
  ],
};

const REFUSAL_REASONS = [...Object.keys(DENIALS), 'region', 'rate', 'reserved'];
const refusals = new WeakMap<LiveNode, Map<string, number>>();

/** Returns the number of requests that the node has refused because of their API key, by reason. */
export function keyRefusalsOf(live: LiveNode): Map<string, number> {
  if (!refusals.has(live)) refusals.set(live, new Map(REFUSAL_REASONS.map((reason) => [reason, 0])));
  return refusals.get(live)!;
}

function refuse(
  live: LiveNode,
  reason: keyof typeof DENIALS | 'region' | 'rate' | 'reserved',
  ...denial: ConstructorParameters<typeof Denied>
): Denied {
  const counts = keyRefusalsOf(live);
  counts.set(reason, counts.get(reason)! + 1);
  return new Denied(...denial);
}

/** Rejects with Denied unless the key may be used now. The reason is revealed only to a caller with the right secret. */
export async function authenticateKey(live: LiveNode, text: string): Promise<ApiKey> {
  const token = readToken(text);
  if (token !== null && !(await synchroniseKey(live, token.id)))
    throw refuse(live, 'unverified', ...DENIALS.unverified);
  const grant = token === null ? undefined : apiKeysIn(live.driver.node)?.entries.get(token.id)?.grant;
  if (token === null || grant === undefined || !isSecretOf(token.secret, grant.secretHash))
    throw refuse(live, 'unknown', ...DENIALS.unknown);
  requireActive(live, token.id);
  return { id: token.id, grant };
}

function requireActive(live: LiveNode, id: string): void {
  const { driver } = live;
  const status = keyStatusOf(driver.node, driver.readClocks(), id);
  if (status !== 'active') throw refuse(live, status, ...DENIALS[status]);
}

export class KeyRequests {
  private readonly live: LiveNode;
  private readonly user: GatewayUser;
  private readonly quotas: KeyQuotas;
  /** The start times of each key's requests in the last minute. The least recently used key comes first. */
  private readonly recent = new Map<string, number[]>();
  /** A retry with an Idempotency-Key gets the same answer or refusal object, which must not count twice. */
  private readonly counted = new WeakSet<Answer | Refused>();

  constructor(live: LiveNode, user: GatewayUser) {
    this.live = live;
    this.user = user;
    this.quotas = new KeyQuotas(live);
  }

  /**
   * Admits a request, or rejects with Denied if it exceeds the key's limits. Resolves to a function that ends the
   * request's reservation. The caller must call it once `ask` has ended for every part of the request.
   */
  async admit(
    key: ApiKey,
    asked: InferenceRequest,
    idempotencyKey: string | null,
    signal?: AbortSignal,
  ): Promise<() => void> {
    const { id, grant } = key;
    // Check again, because the key may have been revoked between the request's headers and its body.
    requireActive(this.live, id);
    const forbidden = asked.regions.find((region) => !isRegionAllowed(grant.regions, region));
    if (forbidden !== undefined)
      throw refuse(
        this.live,
        'region',
        403,
        'REGION_NOT_ALLOWED',
        `this API key is limited to ${grant.regions.join(', ')}, which excludes ${forbidden}`,
      );
    this.countRequest(id, grant.requestsPerMinute);
    const endMs = performance.now() + Math.min(QUOTA_WAIT_MS, asked.deadlineMs);
    for (;;) {
      const release = await this.quotas.reserve(key, asked, idempotencyKey);
      if (release !== null) return release;
      await this.quotas.pause();
      requireActive(this.live, id);
      if (performance.now() >= endMs || signal?.aborted === true)
        throw refuse(this.live, 'reserved', 429, 'RATE_LIMIT_EXCEEDED', QUOTA_RESERVED, 1_000);
    }
  }

  /** Asks in the name of the key's owner, for a request or a part of one that `admit` has accepted. */
  async ask(
    { id, grant }: ApiKey,
    asked: InferenceRequest,
    idempotencyKey: string | null,
    client: Client,
  ): Promise<RequestOutcome> {
    const question = { ...asked, apiKeyId: id, minTrust: Math.max(asked.minTrust, grant.minTrust) };
    const scoped = idempotencyKey === null ? null : `${id}\n${idempotencyKey}`;
    const outcome = await this.user.askFor(grant.owner, question, scoped, client);
    this.countTokens(id, grant, outcome);
    // Let the core count the tokens before the client can send its next request.
    await nextTurn();
    return outcome;
  }

  private countRequest(id: string, perMinute: number): void {
    const nowMs = performance.now();
    for (const [idle, times] of this.recent) {
      if (times.at(-1)! > nowMs - MINUTE_MS) break;
      this.recent.delete(idle);
    }
    const times = this.recent.get(id) ?? [];
    while (times.length > 0 && times[0]! <= nowMs - MINUTE_MS) times.shift();
    if (times.length >= perMinute) {
      const detail = `this API key is limited to ${perMinute} requests a minute; retry later`;
      throw refuse(
        this.live,
        'rate',
        429,
        'RATE_LIMIT_EXCEEDED',
        detail,
        Math.ceil(times[0]! + MINUTE_MS - nowMs),
      );
    }
    times.push(nowMs);
    this.recent.delete(id);
    this.recent.set(id, times);
  }

  private countTokens(id: string, { owner }: Grant, outcome: RequestOutcome): void {
    const result = outcome.answer ?? outcome.refused;
    const tokens = spentTokensOf(outcome);
    if (result === null || tokens === 0 || this.counted.has(result)) return;
    this.counted.add(result);
    const { driver } = this.live;
    const header = { from: owner, origin: owner, to: driver.node.self };
    driver.deliverOwn(createEnvelope(header, KEY_SPEND, { id, tokens }));
  }
}

/** Returns the tokens that count against a quota. Work that timed out counts, or a quota would not bound compute time. */
export function spentTokensOf({
  answer,
  refused,
  spec,
}: Pick<RequestOutcome, 'answer' | 'refused' | 'spec'>): number {
  if (answer !== null) return answer.contextTokens + answer.generatedTokens;
  if (refused?.code !== DEADLINE_EXCEEDED || spec === undefined) return 0;
  const code = codeOf(refused.detail);
  if (code === 'deadline-in-queue' || code === 'deadline-passed') return 0;
  // Without the compute node's counts, only the size of the prompt is known.
  const counts = code === 'model-interrupted' ? (refused.detail as CodedReason).args : [];
  const [contextTokens, generatedTokens] = [spec.contextTokens, 0].map((estimate, i) =>
    isCount(counts[i], Number.MAX_SAFE_INTEGER) ? counts[i] : estimate,
  );
  const claimed = { contextTokens, generatedTokens };
  return boundPromptTokens(spec, claimed) + boundGeneratedTokens(spec, claimed);
}
