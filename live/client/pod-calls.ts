/** The parts that an owner's calls to the pod routes have in common, and the retries of a long transfer. */
import { authorisationHash, understandingHash } from '../../core/consent/consent.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import { consentShape, type Consent } from '../../core/schema/authorisations.ts';
import { gatewayKeyConsentHash, podIdOf } from '../../core/schema/pod-documents.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, toJson } from '../base/json-shape.ts';
import { MAX_CLOCK_ERROR_MS } from '../base/signed-request.ts';
import { GatewayRefused, type Call, type Gateway, type GatewayCalls } from './gateway-calls.ts';
import { gatewayNowMs } from './gateway-clock.ts';
import { DetailsCipher } from './pod-details.ts';

/** How long a gateway's permission to decrypt a pod lasts. */
const DECRYPT_VALIDITY_MS = MAX_CLOCK_ERROR_MS + 60_000;
/** A transfer fails once one of its calls has been failing for this multiple of the caller's patience. */
const TRANSFER_PATIENCE = 3;
const PAUSE_MS = 500;

export class PodCalls {
  readonly identity: Identity;
  readonly ids: LiveIds;
  readonly gateways: GatewayCalls;
  readonly patienceMs: number;
  readonly cipher: DetailsCipher;
  /** The gateway that served the last chunk. Otherwise every chunk would wait for a failed gateway's timeout. */
  private preferredUrl = '';

  constructor(identity: Identity, ids: LiveIds, gateways: GatewayCalls, patienceMs: number) {
    this.identity = identity;
    this.ids = ids;
    this.gateways = gateways;
    this.patienceMs = patienceMs;
    this.cipher = new DetailsCipher(identity);
  }

  pathOf(number: number, owner = this.identity.id): string {
    return `/v1/pods/${owner}/${number}`;
  }

  toJson<T>(shape: Shape<T>, value: unknown): unknown {
    return toJson(shape as Shape, value, (peer) => this.ids.idOf(peer));
  }

  toHeader<T>(shape: Shape<T>, value: unknown): string {
    return Buffer.from(JSON.stringify(this.toJson(shape, value))).toString('base64url');
  }

  async json<T>(
    shape: Shape<T>,
    call: Call,
  ): Promise<{ body: T; names: Readonly<Record<string, string>>; former: readonly string[] }> {
    const { said: body, names, former = [] } = fieldsOfAnswer(await this.gateways.ask(call));
    return {
      body: fromJson(shape, body, this.ids, 'answer'),
      names: names as Record<string, string>,
      former: former as string[],
    };
  }

  /** Makes one call of a transfer in chunks. While its outcome is unknown, it is repeated for `extraMs` longer. */
  async persist(call: Call, extraMs = 0): Promise<Uint8Array> {
    let isDoubtful = false;
    let pendingMs = 0;
    for (let sinceMs = Infinity; ; await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))) {
      try {
        const { answer, url } = await this.gateways.askAny({
          ...call,
          preferredUrl: this.preferredUrl,
        });
        this.preferredUrl = url;
        return answer;
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        isDoubtful ||= !error.definite;
        sinceMs = Math.min(sinceMs, performance.now());
        // The code is the last gateway's, which may have had no time left to reach a host.
        if (!error.definite && error.code !== 'UNREACHABLE')
          pendingMs = Math.min(extraMs, performance.now() - sinceMs);
        const untilMs = sinceMs + pendingMs + (TRANSFER_PATIENCE - 1) * this.patienceMs;
        const isTransient = error.retryable || ['UNKNOWN_OUTCOME', 'DEADLINE_EXCEEDED'].includes(error.code);
        if (!isTransient || performance.now() + error.retryAfterMs > untilMs)
          throw new GatewayRefused({ ...error, detail: error.message, definite: !isDoubtful });
      }
    }
  }

  /** Signs a short-lived consent (both locks) for a gateway to encrypt and decrypt a pod (R6.1-4). */
  decryptionHeader(number: number, gateway: Gateway): Record<string, string> {
    const { ids, identity } = this;
    const owner = ids.peerOf(identity.id);
    const proposal = gatewayKeyConsentHash(ids, podIdOf(ids, owner, number), ids.peerOf(gateway.id));
    const untilWallUs = (gatewayNowMs(gateway.url) + DECRYPT_VALIDITY_MS) * 1_000;
    const terms = { owner, proposal, authorisation: 0, untilWallUs };
    const opening: Consent = {
      ...terms,
      understood: signHash(identity, understandingHash(ids, owner, proposal)),
      authorised: signHash(identity, authorisationHash(ids, terms)),
    };
    return { 'Watershed-Opening': this.toHeader(consentShape, opening) };
  }
}

export function fieldsOfAnswer(answer: Uint8Array): Record<string, unknown> {
  return fieldsOf(JSON.parse(Buffer.from(answer).toString('utf8')), 'answer');
}
