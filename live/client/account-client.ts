/** Reads an account and sends inference requests that are billed to it. */
import { randomUUID } from 'node:crypto';
import type { Identity } from '../base/identity.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { relayPathOf } from '../base/relay-path.ts';
import { GatewayCalls, GatewayRefused, type Call, type Gateway } from './gateway-calls.ts';
import { resolveUrl, type Member } from './members.ts';
import { askStreamed } from './streamed-answer.ts';

const TIMEOUT_MS = 10_000;

/** Returns the reason why a gateway must not be contacted, or null. */
export type GatewayError = (gateway: Gateway) => string | null;

/** All methods reject with GatewayRefused. */
export class AccountClient {
  readonly calls: GatewayCalls;
  private readonly signer: Identity;

  constructor(identity: Identity, gateways: readonly string[]) {
    this.signer = identity;
    this.calls = new GatewayCalls(identity, gateways);
  }

  async read(path: string, findError: GatewayError = () => null): Promise<Record<string, unknown>> {
    const answer = await this.calls.ask({
      method: 'GET',
      path,
      patienceMs: TIMEOUT_MS,
      findFault: findError,
    });
    return fieldsOf(JSON.parse(Buffer.from(answer).toString('utf8')), 'answer');
  }

  /** Reads a billing route. Only two gateways store an account, so the caller's gateway may have to relay the request. */
  async readAccount(path: string): Promise<Record<string, unknown>> {
    try {
      return await this.read(path);
    } catch (error) {
      if (!(error instanceof GatewayRefused) || error.code !== 'ELSEWHERE') throw error;
      const { answer, url } = await this.calls.askAny({
        method: 'GET',
        path: '/v1/members',
        patienceMs: TIMEOUT_MS,
      });
      const members = fieldsOf(parseJson(answer, url), url)['members'] as Member[];
      const gateways = members.filter(({ types, isAlive }) => isAlive && types.includes('gateway'));
      const urls = gateways.map(({ id }) => resolveUrl(url, relayPathOf(id)));
      return new AccountClient(this.signer, urls).read(path);
    }
  }

  /** After an unknown outcome, retries keep the idempotency key and deadline, so the request is billed once (R2-7). */
  ask(
    question: Readonly<Record<string, unknown> & { deadlineMs: number }>,
    options: Pick<Call, 'findFault' | 'signal' | 'waitMs'> & { readonly patienceMs?: number },
    onText: (text: string) => void,
  ): Promise<Record<string, unknown>> {
    const { deadlineMs } = question;
    let body: Uint8Array | undefined;
    const call: Call = {
      method: 'POST',
      path: '/v1/ask',
      key: randomUUID(),
      patienceMs: deadlineMs,
      waitMs: deadlineMs,
      isRefusalCached: true,
      bodyAt: (nowMs) => (body ??= Buffer.from(JSON.stringify({ ...question, untilMs: nowMs + deadlineMs }))),
      ...options,
    };
    return askStreamed(this.calls, call, onText);
  }
}
