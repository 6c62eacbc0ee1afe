/** Creates, lists and revokes an owner's API keys through a gateway. */
import { randomUUID } from 'node:crypto';
import {
  grantShape,
  idOfGrant,
  revocationHash,
  signedKeyShape,
  type Grant,
  type SignedKey,
} from '../../core/economy/api-keys/documents.ts';
import type { KeyStatus } from '../../core/economy/api-keys/key-status.ts';
import { createSecret, formatToken } from '../base/api-token.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fromJson, toJson } from '../base/json-shape.ts';
import type { KeysResponse } from '../http/access/keys-http.ts';
import { GatewayCalls, GatewayRefused, type Gateway } from './gateway-calls.ts';
import { readKeyAccess, type KeyAccess } from './key-access.ts';

const PATIENCE_MS = 10_000;
const ABANDON_MS = 2_000;
/** The number of digits with which commands show a key's id. */
export const SHORT_ID = 12;

export interface KeyLimits extends Pick<Grant, 'label' | 'minTrust' | 'quotaTokens' | 'requestsPerMinute'> {
  /** Null means the gateway's default regions. */
  readonly regions: readonly string[] | null;
  readonly lifetimeUs: number;
}

export interface ListedKey {
  readonly id: string;
  readonly status: KeyStatus;
  readonly spentTokens: number;
  readonly grant: Grant;
}

/** All methods reject with GatewayRefused. */
export class ApiKeyClient {
  private readonly ids = new LiveIds([]);
  private readonly owner: Identity;
  private readonly calls: GatewayCalls;
  /** The cluster of the first gateway that answered. Keys belong to one cluster. */
  private cluster: string | null = null;

  constructor(owner: Identity, gateways: readonly string[]) {
    this.owner = owner;
    this.calls = new GatewayCalls(owner, gateways);
  }

  /** Resolves once the cluster has stored the key. The token cannot be recovered later. */
  async create({
    regions,
    lifetimeUs,
    ...limits
  }: KeyLimits): Promise<{ id: string; token: string; grant: Grant }> {
    const { genesis, region, defaultRegions = [region], wallMs } = await this.read();
    const { secret, secretHash } = createSecret();
    const issuedWallUs = wallMs * 1_000;
    const terms = {
      genesis,
      owner: this.ids.peerOf(this.owner.id),
      secretHash,
      ...limits,
      regions: [...(regions ?? defaultRegions)],
      issuedWallUs,
      untilWallUs: issuedWallUs + lifetimeUs,
    };
    const id = idOfGrant(this.ids, terms);
    const grant = { ...terms, signature: signHash(this.owner, id) };
    try {
      await this.submit({ grant, revocation: null });
    } catch (error) {
      if (!(error instanceof GatewayRefused) || error.definite) throw error;
      throw await this.abandon(id, grant, error);
    }
    return { id, token: formatToken(id, secret), grant };
  }

  /** An operator may give the id of another account. */
  async list(account?: string): Promise<ListedKey[]> {
    const { keys } = await this.read(account === undefined ? '' : `?owner=${account}`);
    return keys.map((key) => ({ ...key, grant: fromJson(grantShape, key.grant, this.ids, 'grant') }));
  }

  /** Asks a gateway for the models that one of the owner's keys may use. It needs no token. */
  async readAccess(id: string): Promise<KeyAccess> {
    const { url, answer } = await this.calls.askAny({
      method: 'GET',
      path: `/openai/v1/models?keyId=${id}`,
      patienceMs: PATIENCE_MS,
      findFault: (gateway) => this.findOtherCluster(gateway),
    });
    return readKeyAccess(url, answer);
  }

  /** Resolves once a majority has stored the revocation. Repeating it is harmless. */
  revoke(grant: Grant): Promise<void> {
    return this.submit(this.signRevocation(grant));
  }

  private signRevocation(grant: Grant): SignedKey {
    const hash = revocationHash(this.ids, idOfGrant(this.ids, grant));
    return { grant, revocation: signHash(this.owner, hash) };
  }

  /**
   * Revokes a key whose token the caller will not get, and returns the error to report. Gateways may have stored its
   * grant, and would list it as active. The revocation spreads like the grant, so it need not wait for a majority.
   */
  private async abandon(id: string, grant: Grant, cause: GatewayRefused): Promise<GatewayRefused> {
    await this.submit(this.signRevocation(grant), ABANDON_MS).catch(() => undefined);
    const keys = await this.list().catch(() => []);
    const isRevoked = keys.some((key) => key.id === id && key.status === 'revoked');
    const remedy = isRevoked ? '' : `. If your list of keys shows ${id.slice(0, SHORT_ID)}, revoke it`;
    return new GatewayRefused({ ...cause, detail: `${cause.message}, so no key was issued${remedy}` });
  }

  private async read(query = ''): Promise<KeysResponse> {
    const answer = await this.calls.ask({ method: 'GET', path: `/v1/keys${query}`, patienceMs: PATIENCE_MS });
    const response = JSON.parse(Buffer.from(answer).toString('utf8')) as KeysResponse;
    this.cluster = response.cluster;
    return response;
  }

  private async submit(key: SignedKey, patienceMs = PATIENCE_MS): Promise<void> {
    const body = Buffer.from(JSON.stringify(toJson(signedKeyShape, key, (peer) => this.ids.idOf(peer))));
    await this.calls.ask({
      method: 'POST',
      path: '/v1/keys',
      key: randomUUID(),
      body,
      patienceMs,
      waitMs: Math.min(4_000, patienceMs),
      findFault: (gateway) => this.findOtherCluster(gateway),
    });
  }

  private findOtherCluster({ cluster }: Gateway): string | null {
    return cluster === (this.cluster ?? cluster) ? null : `the key belongs to ${this.cluster}`;
  }
}
