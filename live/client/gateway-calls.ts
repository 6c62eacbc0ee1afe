/** Sends a signed HTTP request to each gateway in turn, until one succeeds or refuses definitively. */
import { randomUUID } from 'node:crypto';
import { exchange, ExchangeError, type Answer, type ExchangeOptions } from '../base/http-client.ts';
import { authorize, authorizeAt, nextExpiryMs } from '../base/signed-request.ts';
import { hashBytes, type Identity } from '../base/identity.ts';
import { memberIdIn } from '../base/relay-path.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { codeOf, explain, reasonField, type Reason, type CodedReason } from '../../core/wording/reason.ts';
import { adoptTime, gatewayNowMs, hasClockJumped, MAX_CORRECTION_MS } from './gateway-clock.ts';
import { MIN_BYTES_PER_MS } from '../base/minimum-rate.ts';
import { CallError, noteAccepted } from '../base/call-outcome.ts';
import { reasonOfJson } from '../../core/wording/reason-shape.ts';
import { findNodeMismatch, UPGRADE_REQUIRED } from '../base/protocol.ts';

/** A gateway refused the request, or no gateway responded. */
export class GatewayRefused extends CallError {
  override readonly name = 'GatewayRefused';
  readonly code: string;
  readonly retryAfterMs: number;
  /** The reason code and its arguments, or null if the node gave none. */
  readonly reason: CodedReason | null;

  constructor(answer: {
    readonly code: string;
    readonly definite: boolean;
    readonly retryable: boolean;
    readonly retryAfterMs: number;
    readonly detail: string;
    readonly reason?: CodedReason | null;
  }) {
    super(answer.detail === '' ? answer.code : answer.detail, answer);
    this.code = answer.code;
    this.reason = answer.reason ?? null;
    this.retryAfterMs = answer.retryAfterMs;
  }

  static definitely(code: string, reason: Reason): GatewayRefused {
    const why = { detail: explain(reason), ...reasonField(reason) };
    return new GatewayRefused({ code, definite: true, retryable: false, retryAfterMs: 0, ...why });
  }

  /** A refusal that had no effect, and whose cause may pass. */
  static temporarily(code: string, detail: string): GatewayRefused {
    return new GatewayRefused({ code, definite: true, retryable: true, retryAfterMs: 0, detail });
  }
}

export interface Gateway {
  readonly url: string;
  readonly id: string;
  readonly name: string;
  readonly cluster: string;
  /** The hash of the cluster's genesis record. */
  readonly genesis: string;
  /** The date of the cluster's latest rollback, or 0. */
  readonly rollbackWallUs: number;
  readonly region: string;
}

export interface Call {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: Uint8Array;
  /** Replaces `body` if that depends on the gateway's time. */
  readonly bodyAt?: (nowMs: number) => Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Headers that differ by gateway. */
  readonly headersFor?: (gateway: Gateway) => Readonly<Record<string, string>>;
  /** The Idempotency-Key. Every mutating request has one, so that retries are safe. */
  readonly key?: string;
  /** Total time allowed for retries. The time in which data is moving does not count. */
  readonly patienceMs: number;
  /** The most data that nodes move for this pod call. It is repeated while they make progress, at the minimum rate or more. */
  readonly transferBytes?: number;
  /** How long a gateway may wait for the result. Default 10,000. */
  readonly waitMs?: number;
  /**
   * True if gateways cache refusals under `key`, and the key may be replaced. While every attempt was definitely
   * refused, OVERLOADED is then final, and other transient errors are retried under a new key.
   */
  readonly isRefusalCached?: boolean;
  /** Receives the response's body as it arrives. Returns true if the data so far rules out a retry. */
  readonly onData?: (data: Uint8Array) => boolean;
  /** The longest pause to allow for once the body has begun to arrive, if that is longer than `waitMs`. */
  readonly pauseMs?: number;
  /** Returns the refusal at the end of a response with status 200, or null. */
  readonly findRefusal?: (body: Uint8Array) => Uint8Array | null;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Returns a reason to skip a gateway, or null. */
  readonly findFault?: (gateway: Gateway) => string | null;
  /** The URL of the gateway to try first. */
  readonly preferredUrl?: string;
}

const DEFAULT_WAIT_MS = 10_000;
/** The limit of the `waitMs` parameter. An inference request states its deadline in its body instead. */
const MAX_WAIT_MS = 60_000;
/** Allowance for the round trip and for the gateway's work after its own timeout. */
const ROUND_TRIP_MS = 5_000;
/** After a transfer has outlasted a call, transfers ask for the longest wait for this long, because a repetition resends the body. */
const SLOW_LINK_MS = 300_000;
const PAUSE_MS = 500;
/** Retry limit when no gateway is reachable at all. It is long enough for a node to restart. */
const ABSENT_MS = 8_000;
/** Transient errors, which are worth retrying. */
const TRANSIENT_CODES: readonly string[] = ['NOT_READY', 'OVERLOADED', 'UNKNOWN_OUTCOME', 'UNREACHABLE'];
const NOT_A_NODE = 'NOT_A_NODE';
const OTHER_PROTOCOL = 'UPGRADE_REQUIRED';
const WRONG_CLOCK = 'WRONG_CLOCK';
const UNTRUSTED = 'UNTRUSTED_GATEWAY';

/** When retries end: in any case, and if no gateway is reachable. */
interface Patience {
  endMs: number;
  absentMs: number;
}

export class GatewayCalls {
  private readonly identity: Identity;
  private readonly urls: readonly string[];
  private readonly known = new Map<string, Gateway>();
  private slowUntilMs = 0;
  private latest: { readonly gateway: Gateway; readonly atMs: number } | null = null;

  constructor(identity: Identity, urls: readonly string[]) {
    this.identity = identity;
    this.urls = urls.map((url) => url.replace(/\/+$/, ''));
  }

  /** Returns the gateways' time, or the local time before any of them has responded. */
  nowMs(): number {
    return gatewayNowMs(...this.urls);
  }

  /** Resolves to the body of the first successful response, or rejects with the most informative GatewayRefused. */
  async ask(call: Call): Promise<Uint8Array> {
    return (await this.askAny(call)).answer;
  }

  /** Like `ask`, but also returns the URL of the gateway that answered. */
  async askAny(call: Call): Promise<{ answer: Uint8Array; url: string }> {
    const patience = { endMs: performance.now() + call.patienceMs, absentMs: performance.now() + ABSENT_MS };
    let isDoubtful = false;
    let hasData = false;
    let attempt = call;
    const rankOf = (url: string): number => (url === call.preferredUrl ? 0 : 1);
    const urls = this.urls.toSorted((one, other) => rankOf(one) - rankOf(other));
    const onData = (data: Uint8Array): boolean => {
      // This value stays if the handler throws.
      hasData = true;
      return (hasData = call.onData?.(data) === true);
    };
    for (;;) {
      let last = GatewayRefused.definitely('NO_GATEWAY', 'no gateway was named');
      let isAnybodyThere = false;
      for (const url of urls) {
        try {
          return { answer: await this.askWhileMoving(url, { ...attempt, onData }, patience), url };
        } catch (error) {
          if (!(error instanceof GatewayRefused) || hasData) throw error;
          // A gateway that cannot relay a call to one member may still reach the next.
          const isFinal = error.definite && !error.retryable && error.code !== 'UNREACHABLE';
          if (isFinal && !isGatewaySpecific(error)) throw error;
          isDoubtful ||= !error.definite;
          isAnybodyThere ||= error.code !== 'UNREACHABLE';
          last = moreInformative(last, error);
        }
      }
      const { endMs, absentMs } = patience;
      const lastMs = isAnybodyThere ? endMs : Math.min(endMs, absentMs);
      // Do not retry if the gateway's retry delay, e.g. for a full disk, ends after our deadline.
      const soonestMs = performance.now() + Math.max(PAUSE_MS, last.retryAfterMs);
      const isCached = call.isRefusalCached === true && !isDoubtful;
      const isInVain =
        (isCached && last.code === 'OVERLOADED') || (last.code === 'UNREACHABLE' && !last.retryable);
      if (isInVain || !TRANSIENT_CODES.includes(last.code) || soonestMs > lastMs)
        throw new GatewayRefused({ ...last, detail: last.message, definite: !isDoubtful });
      if (isCached) attempt = { ...call, key: randomUUID() };
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  /** Returns the first gateway that responds. Rejects with GatewayRefused if none does. */
  async first(withinMs: number): Promise<Gateway> {
    let last = GatewayRefused.definitely('NO_GATEWAY', 'no gateway was named');
    for (const url of this.urls) {
      // A gateway that responded earlier may have stopped since.
      if (this.urls.length > 1) this.known.delete(url);
      try {
        return await this.identify(url, withinMs);
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        last = error;
      }
    }
    throw last;
  }

  /** The gateway that has described itself last, or null. */
  get lastMet(): Gateway | null {
    return this.latest?.gateway ?? null;
  }

  /** Returns a gateway's description that is at most `maxAgeMs` old. Rejects with GatewayRefused if none responds. */
  async recent(maxAgeMs: number): Promise<Gateway> {
    if (this.latest === null) return this.first(ROUND_TRIP_MS);
    const { gateway, atMs } = this.latest;
    if (performance.now() - atMs <= maxAgeMs) return gateway;
    this.known.delete(gateway.url);
    return this.identify(gateway.url, ROUND_TRIP_MS).catch(() => this.first(ROUND_TRIP_MS));
  }

  /** Repeats a call at one gateway while its transfer makes progress (R5.2-5), and adds that time to the patience. */
  private async askWhileMoving(url: string, call: Call, patience: Patience): Promise<Uint8Array> {
    if (call.transferBytes === undefined) return this.askOne(url, call, patience.endMs);
    const lastMs = performance.now() + MAX_WAIT_MS + call.transferBytes / MIN_BYTES_PER_MS;
    for (let isDoubtful = false; ;) {
      const startMs = performance.now();
      const isSlow = startMs < this.slowUntilMs;
      const waitMs = isSlow ? MAX_WAIT_MS : DEFAULT_WAIT_MS;
      try {
        return await this.askOne(url, { ...call, waitMs }, isSlow ? Infinity : patience.endMs);
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        const nowMs = performance.now();
        const isMoving = error.reason?.code === 'transfer-in-progress' && nowMs < lastMs;
        // Any time beyond the gateway's wait was spent on this client's own link.
        const movingMs = Math.max(0, nowMs - startMs - (isMoving ? 0 : waitMs + ROUND_TRIP_MS));
        patience.endMs += movingMs;
        if (movingMs > 0) patience.absentMs = nowMs + ABSENT_MS;
        this.slowUntilMs = isMoving ? nowMs + SLOW_LINK_MS : 0;
        isDoubtful ||= !error.definite;
        if (!isMoving) throw new GatewayRefused({ ...error, detail: error.message, definite: !isDoubtful });
      }
    }
  }

  private async askOne(url: string, call: Call, endMs: number): Promise<Uint8Array> {
    const gateway = await this.identify(url, Math.min(ROUND_TRIP_MS, Math.max(1, endMs - performance.now())));
    const error = call.findFault?.(gateway) ?? null;
    if (error !== null) throw GatewayRefused.definitely('ELSEWHERE', error);
    const leftMs = Math.max(1, Math.floor(endMs - performance.now()));
    const waitMs = Math.min(call.waitMs ?? DEFAULT_WAIT_MS, leftMs);
    const target = `${call.path}${call.path.includes('?') ? '&' : '?'}waitMs=${Math.min(MAX_WAIT_MS, waitMs)}`;
    const body = call.bodyAt?.(gatewayNowMs(url)) ?? call.body;
    const authorization = authorize(this.identity, {
      method: call.method,
      target,
      gateway: gateway.id,
      key: call.key ?? '',
      untilMs: nextExpiryMs(gatewayNowMs(url)),
      bodyHash: hashBytes(body ?? ''),
    });
    const own = call.headersFor?.(gateway) ?? {};
    const headers: Record<string, string> = { ...call.headers, ...own, Authorization: authorization };
    if (call.key !== undefined) headers['Idempotency-Key'] = call.key;
    const {
      ok,
      status,
      bytes: answer,
    } = await send(
      url,
      `${url}${target}`,
      {
        silentMs: waitMs + ROUND_TRIP_MS,
        bodySilentMs: Math.max(waitMs, call.pauseMs ?? 0) + ROUND_TRIP_MS,
        onData: call.onData,
        signal: call.signal,
      },
      {
        method: call.method,
        headers,
        ...(body === undefined ? {} : { body }),
      },
    );
    const refused = ok ? call.findRefusal?.(answer) : answer;
    if (!refused) {
      noteAccepted(call.method);
      return answer;
    }
    // A different node may now be listening at this URL.
    if (status === 401) this.known.delete(url);
    const refusal = refusalOf(gateway, refused);
    // A GET has no effect, so its failure is always definite.
    if (call.method !== 'GET' || refusal.definite) throw refusal;
    throw new GatewayRefused({ ...refusal, detail: refusal.message, definite: true });
  }

  /** Fetches and caches the gateway's identity and region, and adopts its time. */
  private async identify(url: string, withinMs: number): Promise<Gateway> {
    const met = this.known.get(url);
    if (met !== undefined && !hasClockJumped(url)) return met;
    // A gateway relays only signed requests.
    const id = memberIdIn(url);
    const headers =
      id === null
        ? {}
        : { Authorization: authorizeAt(this.identity, id, 'GET', '/v1/node', '', gatewayNowMs(url)) };
    const sentMs = performance.now();
    const {
      ok,
      status,
      bytes: answer,
    } = await send(url, `${url}/v1/node`, { silentMs: Math.ceil(withinMs) }, { method: 'GET', headers });
    if (status === UPGRADE_REQUIRED || (!ok && id !== null)) throw refusalOf({ name: url }, answer);
    const gateway = gatewayOf(url, answer);
    if (gateway === null)
      throw GatewayRefused.definitely(
        NOT_A_NODE,
        `${url}: this server is not a Watershed node; watershed live prints the addresses of its nodes`,
      );
    const { wallMs, protocol } = fieldsOf(parseJson(answer, url), url);
    const mismatch = findNodeMismatch(protocol);
    if (mismatch !== null) throw GatewayRefused.definitely(OTHER_PROTOCOL, `${url}: ${mismatch}`);
    if (!adoptTime(url, wallMs, sentMs)) throw wrongClock(Number(wallMs));
    this.known.set(url, gateway);
    this.latest = { gateway, atMs: performance.now() };
    return gateway;
  }
}

function wrongClock(gatewayMs: number): GatewayRefused {
  const [local, remote] = [Date.now(), gatewayMs].map((ms) =>
    new Date(ms).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'long' }),
  );
  return GatewayRefused.definitely(
    WRONG_CLOCK,
    `this device's clock says ${local}, but the service's says ${remote}. They may differ by at most ${MAX_CORRECTION_MS / 60_000} minutes. Correct this device's time and time zone or, if they are right, tell your operator`,
  );
}

/** Returns true if the refusal is specific to this gateway, so that another may succeed. */
function isGatewaySpecific({ code, reason }: GatewayRefused): boolean {
  return (
    ['ELSEWHERE', NOT_A_NODE, OTHER_PROTOCOL, WRONG_CLOCK, UNTRUSTED].includes(code) ||
    isRegionRefusal(reason)
  );
}

function isRegionRefusal(reason: CodedReason | null): boolean {
  const codes = [reason, ...(reason?.args ?? [])].map(codeOf);
  return codes.includes('gateway-region') || codes.includes('reader-region');
}

/** Picks the more informative refusal. Unreachable or ineligible gateways are reported only as a last resort. */
function moreInformative(last: GatewayRefused, next: GatewayRefused): GatewayRefused {
  if (last.code === 'NO_GATEWAY' || last.code === NOT_A_NODE) return next;
  if (isGatewaySpecific(next)) return last;
  return isGatewaySpecific(last) || next.code !== 'UNREACHABLE' ? next : last;
}

async function send(
  url: string,
  target: string,
  patience: ExchangeOptions,
  request: Parameters<typeof exchange>[1],
): Promise<Answer> {
  try {
    return await exchange(target, request, patience);
  } catch (error) {
    if (!(error instanceof ExchangeError)) throw error;
    throw new GatewayRefused({
      code: error.fault === 'untrusted' ? UNTRUSTED : 'UNREACHABLE',
      ...error.outcomeOf(request.method),
      retryAfterMs: 0,
      detail: `no answer from ${url}: ${error.message}`,
    });
  }
}

/** Returns null if the response is not a node description. */
function gatewayOf(url: string, answer: Uint8Array): Gateway | null {
  try {
    const { name, genesis, rollback, manifest } = fieldsOf(
      JSON.parse(Buffer.from(answer).toString('utf8')),
      url,
    );
    const { id, cluster, region } = fieldsOf(manifest, url);
    return {
      url,
      id: String(id),
      name: String(name),
      cluster: String(cluster),
      genesis: String(genesis),
      rollbackWallUs: Number(fieldsOf(rollback ?? {}, url)['wallUs'] ?? 0),
      region: String(region),
    };
  } catch {
    return null;
  }
}

export function refusalOf({ name }: Pick<Gateway, 'name'>, answer: Uint8Array): GatewayRefused {
  let fields: Record<string, unknown> = {};
  try {
    fields = fieldsOf(JSON.parse(Buffer.from(answer).toString('utf8')), 'answer');
    // The model list has OpenAI's error format.
    if (fields['code'] === undefined && fields['error'] !== undefined) {
      const { code, message } = fieldsOf(fields['error'], 'error');
      fields = { code: String(code).toUpperCase(), detail: message };
    }
  } catch {
    // Report a non-JSON response verbatim.
    fields = { code: 'NO_ANSWER', detail: Buffer.from(answer).toString('utf8').slice(0, 200) };
  }
  const reason = reasonOfJson(String(fields['detail']), fields['reason']);
  return new GatewayRefused({
    code: String(fields['code']),
    definite: fields['definite'] === true,
    retryable: fields['retryable'] !== false,
    retryAfterMs: Number(fields['retryAfterMs'] ?? 0),
    detail: fields['detail'] === '' ? describeBareCode(name, String(fields['code'])) : explain(reason),
    ...reasonField(reason),
  });
}

/** Describes a refusal for which the gateway gave no reason. */
function describeBareCode(gateway: string, code: string): string {
  return code === 'CLUSTER_UNREACHABLE'
    ? `${gateway} cannot reach the cluster that offers the model. Try another gateway, or ask an operator to run \`watershed node status\` on this one`
    : `${gateway}: ${code}`;
}
