import {
  KEY_SPEND,
  KEY_SUBMIT,
  KEY_SUBMITTED,
  type KeySubmitted,
} from '../../core/economy/api-keys/api-keys.ts';
import { idOfGrant, revocationHash, type Grant } from '../../core/economy/api-keys/documents.ts';
import { keyStatusOf } from '../../core/economy/api-keys/key-status.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { readClock, WALL_EPOCH_US } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

const DAY_US = 24 * 3_600 * 1_000_000;
/** Number of attempts at one gateway before an owner tries the next gateway. */
const TRIES_PER_GATEWAY = 4;
const TOKENS_PER_TRY = 100;

export interface OwnedKey {
  readonly id: string;
  readonly cluster: number;
  readonly grant: Grant;
  /** True once a gateway has confirmed or rejected the grant. */
  isSettled: boolean;
  isRevoking: boolean;
  /** When a gateway confirmed that a majority has stored the revocation. */
  revokedUs: number | null;
  tries: number;
}

/** Simulates the owners of API keys. The owner is the cluster's first operator, who needs no account. */
export class KeyOwners {
  readonly keys: OwnedKey[] = [];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
  }

  create(cluster: number): void {
    const { identities, operators, nowUs } = this.world;
    const [gateway] = this.gatewaysOf(cluster);
    if (gateway === undefined) return;
    const count = this.keys.filter((key) => key.cluster === cluster).length;
    const issuedWallUs = WALL_EPOCH_US + nowUs;
    const terms = {
      ...{
        genesis: genesisHash(identities, operators.genesisOf(gateway)),
        owner: operators.operatorOf(gateway),
      },
      ...{ secretHash: '', label: `key ${count + 1}`, regions: [gateway.spec.region], minTrust: 1 },
      ...{ quotaTokens: null, requestsPerMinute: 60, issuedWallUs, untilWallUs: issuedWallUs + DAY_US },
    };
    const id = idOfGrant(identities, terms);
    const grant = { ...terms, signature: identities.mint(terms.owner, id) };
    const tries = count * TRIES_PER_GATEWAY;
    this.keys.push({ id, cluster, grant, isSettled: false, isRevoking: false, revokedUs: null, tries });
  }

  revokeAll(cluster: number): void {
    for (const key of this.keys) {
      if (key.cluster !== cluster || key.isRevoking) continue;
      // Submit the revocation to a different gateway than the grant.
      Object.assign(key, { isRevoking: true, isSettled: false, tries: key.tries + TRIES_PER_GATEWAY });
    }
  }

  /** Submits each grant and revocation that has no final reply yet. Returns false if there is none. */
  submit(cluster: number): boolean {
    const { identities, operators } = this.world;
    const gateways = this.gatewaysOf(cluster);
    const open = this.keys.filter((key) => key.cluster === cluster && !key.isSettled);
    for (const key of open) {
      const { id, grant, isRevoking } = key;
      const gateway = gateways[Math.floor(key.tries++ / TRIES_PER_GATEWAY) % gateways.length];
      const revocation = isRevoking ? identities.mint(grant.owner, revocationHash(identities, id)) : null;
      operators.order(gateway, KEY_SPEND, { id, tokens: TOKENS_PER_TRY }, null);
      operators.order(gateway, KEY_SUBMIT, { grant, revocation }, ({ kind, body }) => {
        if (kind !== KEY_SUBMITTED || key.isRevoking !== isRevoking) return;
        const { fault, stored, needed } = body as KeySubmitted;
        key.isSettled ||= stored >= needed;
        if (isRevoking && fault === '' && stored >= needed) key.revokedUs ??= this.world.nowUs;
      });
    }
    return open.length > 0;
  }

  /** Makes the check that a live gateway makes for each request with this key. */
  isAcceptedAt({ node, clock }: Machine, id: string): boolean {
    const now = { monoUs: 0, wallUs: 0 };
    readClock(clock, this.world.nowUs, now);
    return keyStatusOf(node, now, id) === 'active';
  }

  private gatewaysOf(cluster: number): Machine[] {
    return this.world.machines.filter((one) => one.cluster === cluster && one.spec.types.includes('gateway'));
  }
}
