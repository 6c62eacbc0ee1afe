import {
  KEY_RESERVE,
  KEY_SPEND,
  KEY_SUBMIT,
  KEY_SUBMITTED,
} from '../../../core/economy/api-keys/api-keys.ts';
import { idOfGrant, revocationHash, type Grant } from '../../../core/economy/api-keys/documents.ts';
import { keyStatusOf, type KeyStatus } from '../../../core/economy/api-keys/key-status.ts';
import { judgeReservation } from '../../../core/economy/api-keys/reservations.ts';
import { savedShape } from '../../../core/economy/api-keys/state.ts';
import type { StoredHostSet } from '../../../core/schema/host-sets.ts';
import { readDocument } from '../../../core/kernel/document-codec.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SECOND_US, type Now } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { readClock, WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Listener } from '../operators/operators.ts';
import { NUMBER_OFFSETS } from '../base/request-numbers.ts';

const DAY_US = 24 * 3_600 * 1_000_000;
/** Number of attempts at one gateway before an owner tries the next gateway. */
const TRIES_PER_GATEWAY = 4;
const TOKENS_PER_USE = 100;
/** A key is used once per second, at each gateway in turn, this many times. */
const USES = 12;
/** Every third use of a key with a quota is a burst, with this many requests at each gateway. */
const BURST = 3;
/** A request gives up if its gateway has not decided on its reservation within this time. */
const PATIENCE_US = 4 * SECOND_US;
/** An owner's keys take these limits in turn: none, a quota that the uses reach, and a short lifetime with a larger quota. */
const LIMITS = [
  { quotaTokens: null, lastsUs: DAY_US },
  { quotaTokens: (USES / 2) * TOKENS_PER_USE, lastsUs: DAY_US },
  { quotaTokens: 2 * USES * TOKENS_PER_USE, lastsUs: 10_000_000 },
];

/** A request whose gateway has been asked to reserve its tokens. */
interface Reservation {
  readonly gateway: Machine;
  readonly n: number;
  readonly sinceUs: number;
  isServed: boolean;
}

export interface OwnedKey {
  readonly id: string;
  readonly cluster: number;
  readonly grant: Grant;
  /** True once a gateway has confirmed or rejected the grant. */
  isSettled: boolean;
  isRevoking: boolean;
  /** When a gateway confirmed that a majority has stored the revocation. */
  revokedUs: number | null;
  /** The running gateways at which the key was last tried, and those that accepted it. */
  triedAt: readonly Machine[];
  acceptedAt: readonly Machine[];
  /** In a federation that votes: the running gateways that last replied that they cannot verify the key. */
  unverifiedAt: readonly Machine[];
  tries: number;
  uses: number;
  readonly tokensPerUse: number;
  reservations: Reservation[];
  /** The tokens of the requests that the cluster's gateways have admitted under the key's quota. */
  servedTokens: number;
  /** The time of the next submission or use. */
  dueUs: number;
}

/** Simulates the owners of API keys. An owner is a member, or the cluster's first operator, who needs no account. */
export class KeyOwners {
  readonly keys: OwnedKey[] = [];
  private readonly world: World;
  /** The members' submissions that await a reply, by request number. */
  private readonly listeners = new Map<number, Listener>();
  private lastN = NUMBER_OFFSETS.apiKeys;
  private lastReservation = 0;

  constructor(world: World) {
    this.world = world;
  }

  keysOf(owner: Peer): OwnedKey[] {
    return this.keys.filter(({ grant }) => grant.owner === owner);
  }

  create(cluster: number, member?: Peer): void {
    const { identities, operators, nowUs } = this.world;
    const [gateway] = this.gatewaysOf(cluster);
    if (gateway === undefined) return;
    const count = this.keys.filter((key) => key.cluster === cluster).length;
    const issuedWallUs = WALL_EPOCH_US + nowUs;
    const owner = member ?? operators.operatorOf(gateway);
    const { quotaTokens, lastsUs } = LIMITS[this.keysOf(owner).length % LIMITS.length];
    const terms = {
      genesis: genesisHash(identities, operators.genesisOf(gateway)),
      owner,
      secretHash: '',
      label: `key ${count + 1}`,
      regions: [gateway.spec.region],
      minTrust: 1,
      quotaTokens,
      requestsPerMinute: 60,
      issuedWallUs,
      untilWallUs: issuedWallUs + lastsUs,
    };
    const id = idOfGrant(identities, terms);
    const grant = { ...terms, signature: identities.mint(terms.owner, id) };
    const tries = count * TRIES_PER_GATEWAY;
    this.keys.push({
      id,
      cluster,
      grant,
      isSettled: false,
      isRevoking: false,
      revokedUs: null,
      triedAt: [],
      acceptedAt: [],
      unverifiedAt: [],
      tries,
      uses: 0,
      tokensPerUse: TOKENS_PER_USE,
      reservations: [],
      servedTokens: 0,
      dueUs: nowUs,
    });
  }

  /** Revokes the keys of the cluster's operator. */
  revokeAll(cluster: number): void {
    for (const key of this.keys)
      if (key.cluster === cluster && this.world.operators.holds(key.grant.owner)) this.revoke(key);
  }

  revoke(key: OwnedKey): void {
    if (key.isRevoking) return;
    // Submit the revocation to a different gateway than the grant.
    Object.assign(key, {
      isRevoking: true,
      isSettled: false,
      tries: key.tries + TRIES_PER_GATEWAY,
      dueUs: 0,
    });
  }

  /** Uses the keys, and submits each grant and revocation that has no final reply yet. Returns false once all is done. */
  submit(cluster: number): boolean {
    const { identities, nowUs } = this.world;
    const gateways = this.gatewaysOf(cluster);
    const open = this.keys.filter(
      (key) => key.cluster === cluster && (!key.isSettled || key.uses < USES || key.reservations.length > 0),
    );
    for (const key of open.filter(({ dueUs }) => dueUs <= nowUs)) {
      const { id, grant, isRevoking } = key;
      key.dueUs = nowUs + SECOND_US;
      key.reservations = key.reservations.filter((reservation) => !this.finish(key, reservation));
      if (key.uses < USES) this.use(key, gateways);
      if (key.isSettled) continue;
      const gateway = gateways[Math.floor(key.tries++ / TRIES_PER_GATEWAY) % gateways.length];
      const revocation = isRevoking ? identities.mint(grant.owner, revocationHash(identities, id)) : null;
      this.send(grant.owner, gateway, KEY_SUBMIT, { grant, revocation }, ({ kind, body }) => {
        if (kind !== KEY_SUBMITTED || key.isRevoking !== isRevoking) return;
        const { fault: error, stored, needed } = body;
        key.isSettled ||= stored >= needed;
        if (isRevoking && error === '' && stored >= needed) key.revokedUs ??= this.world.nowUs;
      });
    }
    return open.length > 0;
  }

  private use(key: OwnedKey, gateways: readonly Machine[]): void {
    const { id, grant } = key;
    const next = gateways[key.uses++ % gateways.length];
    if (grant.quotaTokens === null)
      return this.send(grant.owner, next, KEY_SPEND, { id, tokens: TOKENS_PER_USE }, null);
    const targets = key.uses % 3 === 0 ? Array.from({ length: BURST }, () => gateways).flat() : [next];
    for (const gateway of targets) {
      const n = ++this.lastReservation;
      key.reservations.push({ gateway, n, sinceUs: this.world.nowUs, isServed: false });
      this.send(grant.owner, gateway, KEY_RESERVE, { id, n, tokens: TOKENS_PER_USE }, null);
    }
  }

  /** Serves or drops a request, as a live gateway does once its reservation is decided. Returns true once that has ended. */
  private finish(key: OwnedKey, reservation: Reservation): boolean {
    const { gateway, n, sinceUs, isServed } = reservation;
    const { id, grant } = key;
    const verdict =
      gateway.isUp && !isServed ? judgeReservation(gateway.node, this.nowAt(gateway), n) : 'refused';
    if (verdict === 'pending' && this.world.nowUs < sinceUs + PATIENCE_US) return false;
    if (verdict === 'granted' && this.statusAt(gateway, id) === 'active') {
      // A removed gateway grants requests until it learns of the vote, but the members refuse to serve them.
      if (!this.world.writtenDecisions.wasRemoved(gateway, this.world.nowUs))
        key.servedTokens += TOKENS_PER_USE;
      this.send(grant.owner, gateway, KEY_SPEND, { id, tokens: TOKENS_PER_USE }, null);
      // The reservation ends a second later, because a simulated link could let that message overtake the count.
      reservation.isServed = true;
      return false;
    }
    this.send(grant.owner, gateway, KEY_RESERVE, { id, n, tokens: 0 }, null);
    return true;
  }

  private send<K extends Kind>(
    owner: Peer,
    to: Machine,
    kind: K,
    body: BodyFor<K>,
    listener: Listener | null,
  ): void {
    const { operators, client } = this.world;
    if (operators.holds(owner)) return operators.order(to, kind, body, listener);
    const n = ++this.lastN;
    if (listener !== null) this.listeners.set(n, listener);
    client.sendTo(to, owner, kind, n, body);
  }

  /** Observes a message to a person. */
  hear(envelope: Envelope): void {
    if (envelope.kind !== KEY_SUBMITTED) return;
    this.listeners.get(envelope.n)?.(envelope);
    this.listeners.delete(envelope.n);
  }

  /** Tries each key that may be revoked or voided at every running gateway, as a thief would. This sends no message and changes no node. */
  tryRevoked(): void {
    const { faults, orders, scopes } = this.world;
    for (const key of this.keys) {
      if (scopes.length > 0)
        key.unverifiedAt = this.gatewaysOf(key.cluster).filter(
          (gateway) => gateway.isUp && this.statusAt(gateway, key.id) === 'unverified',
        );
      if (key.revokedUs === null && faults.salvages.length === 0 && !orders.hasSanctions) continue;
      key.triedAt = this.gatewaysOf(key.cluster).filter(({ isUp }) => isUp);
      key.acceptedAt = key.triedAt.filter((gateway) => this.statusAt(gateway, key.id) === 'active');
    }
  }

  /** Makes the check that a live gateway makes for each request with this key. */
  statusAt(gateway: Machine, id: string): KeyStatus {
    return keyStatusOf(gateway.node, this.nowAt(gateway), id);
  }

  private nowAt({ clock }: Machine): Now {
    const now = { monoUs: 0, wallUs: 0 };
    readClock(clock, this.world.nowUs, now);
    return now;
  }

  isRevokedOnDisk({ disk, node }: Machine, id: string): boolean {
    const stored = disk.records.get(`api-keys/${id}`)?.feature?.document;
    return (
      stored !== undefined && typeof readDocument(node.pure, savedShape, stored)?.key?.revocation === 'string'
    );
  }

  /** Returns the set of key hosts that a node has on its disk. */
  hostSetOnDisk(machine: Machine): StoredHostSet | null {
    const stored = machine.disk.records.get('api-keys/own')?.feature?.document;
    return stored === undefined
      ? null
      : (readDocument(machine.node.pure, savedShape, stored)?.majority ?? null);
  }

  private gatewaysOf(cluster: number): Machine[] {
    return this.world.machines.filter((one) => one.cluster === cluster && one.spec.types.includes('gateway'));
  }
}
