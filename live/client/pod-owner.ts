/** Client for a pod owner. It signs pod operations locally and sends them to gateways over HTTP. */
import { randomUUID } from 'node:crypto';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import {
  consentLogShape,
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  FIRST_LOCK,
  READING_USE,
  SECOND_LOCK,
  STANDING,
  type ConsentLog,
  type Pattern,
  type Permission,
  type Proposal,
  type Withdrawal,
} from '../../core/schema/consent-documents.ts';
import { timeAfterWithdrawal, lastRevocation } from '../../core/consent/consent-log.ts';
import {
  lockedPatternHash,
  patternHash,
  proposedHash,
  withdrawalHash,
} from '../../core/consent/consent-hashes.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import {
  certificateHash,
  deletionHash,
  findPodPolicyError,
  podIdOf,
  policyHash,
  qualifiedCertificateHash,
} from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy, type PolicyTerms } from '../../core/schema/pod-terms.ts';
import { acknowledgeReceipts } from '../../core/pods/base/receipts.ts';
import * as records from '../../core/schema/pod-records.ts';
import { vectorShape, type Vector } from '../../core/schema/pod-version.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fromJson, toJson } from '../base/json-shape.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';
import type {
  KnownPod,
  OpenPod,
  PodContents,
  PodDeletionState,
  PodDescription,
  ReplicaState,
  PodWriteResult,
} from './pod-responses.ts';
import { PodCalls } from './pod-calls.ts';
import type { ListedPod } from './pod-listing.ts';
import { checkDeletionQuorum, checkWriteQuorum } from './pod-quorum.ts';
import { PodReader, type OpenOptions } from './pod-reader.ts';
import { upload, type UploadOptions } from './pod-upload.ts';
import { PodReplicas, type ListingOptions } from './pod-replicas.ts';
import { sourceOf, type ByteSource } from '../base/byte-source.ts';

export { GatewayRefused };
export { versionsWithPrefix } from './pod-responses.ts';
export type {
  KnownPod,
  PodContents,
  PodDeletionState,
  PodDescription,
  ReplicaState,
} from './pod-responses.ts';

export interface PodOwnerOptions {
  /** Total time allowed for the retries of one call, from 1 to 60,000. Default 20,000. A chunk gets three times as long. */
  readonly patienceMs?: number;
  /** @internal */
  readonly keeper?: ChangeKeeper;
}

/**
 * Keeps the owner's deletions and policies for a cluster that loses them; see pod-keeper.ts.
 * @internal
 */
export interface ChangeKeeper {
  /** The date of the cluster's latest rollback, or 0. */
  readonly rollbackWallUs: number;
  resubmit(gateways: GatewayCalls): Promise<void>;
  keep(
    gateways: GatewayCalls,
    deleted: readonly number[],
    policies: readonly PodPolicy[],
    leastWallUs?: number,
  ): void;
}

/** A standing consent that can pass from one client to another. */
export interface SharedConsent extends Pattern {
  /** The owner's id. It is absent if the consent already uses the reader's peer numbers, as after `fromJson`. */
  readonly ownerId?: string;
}

const DEFAULT_PATIENCE_MS = 20_000;

/** The pod operations of one key, as an owner or as a reader. `connect` provides it as `pods`. */
export class PodOwner {
  readonly identity: Identity;
  readonly ids = new LiveIds([]);
  readonly peer: Peer;
  private readonly calls: PodCalls;
  private readonly places: PodReplicas;
  private readonly patienceMs: number;
  private readonly keeper: ChangeKeeper | undefined;

  /** @param gateways gateway URLs, in order of preference */
  constructor(identity: Identity, gateways: readonly string[], options: PodOwnerOptions = {}) {
    this.identity = identity;
    this.peer = this.ids.peerOf(identity.id);
    this.patienceMs = options.patienceMs ?? DEFAULT_PATIENCE_MS;
    this.calls = new PodCalls(identity, this.ids, new GatewayCalls(identity, gateways), this.patienceMs);
    this.places = new PodReplicas(this.calls);
    this.keeper = options.keeper;
  }

  get id(): string {
    return this.identity.id;
  }

  /** Returns the gateways' time, or the local time before any of them has responded. */
  nowMs(): number {
    return this.calls.gateways.nowMs();
  }

  /**
   * The date of the cluster's latest rollback, as of the last call, or 0.
   * @internal
   */
  get rollbackWallUs(): number {
    return this.keeper?.rollbackWallUs ?? 0;
  }

  /**
   * Sends the deletions and policies that the cluster has lost. It precedes every call that depends on them.
   * @internal
   */
  async resubmit(): Promise<void> {
    await this.keeper?.resubmit(this.calls.gateways);
  }

  podId(number: number, owner = this.id): string {
    return podIdOf(this.ids, this.ids.peerOf(owner), number);
  }

  /** Signs a policy. Versions start at 1 and increase with each change. Throws GatewayRefused if the policy is invalid. */
  signPolicy(
    number: number,
    version: number,
    homeRegion: string,
    policy: DataLocationPolicy,
    sinceWallUs = this.nowMs() * 1_000,
  ): PodPolicy {
    const terms = { owner: this.peer, number, version, homeRegion, policy, sinceWallUs } as PolicyTerms;
    const signature = signHash(this.identity, policyHash(this.ids, terms));
    const signed = { terms, signature } as PodPolicy;
    const error = findPodPolicyError(this.ids, signed);
    if (error !== null) throw GatewayRefused.definitely('BAD_POLICY', error);
    return signed;
  }

  /** Sets a policy, and waits until no host can act on an older one. Returns the hosts that have not confirmed it. */
  async setPolicy(policy: PodPolicy, key: string = randomUUID()): Promise<readonly string[]> {
    return (await this.applyPolicy(policy, key)).map(({ host }) => host);
  }

  /** Like `setPolicy`, but also says which of those hosts have left or were removed, and so will not confirm. */
  async applyPolicy(
    policy: PodPolicy,
    key: string = randomUUID(),
  ): Promise<readonly { host: string; isFormer: boolean }[]> {
    await this.resubmit();
    const body = JSON.stringify(this.toJson(podPolicyShape, policy));
    const {
      body: sent,
      names,
      former,
    } = await this.calls.json(records.podRuledBody, {
      method: 'PUT',
      path: `${this.calls.pathOf(policy.terms.number)}/policy`,
      body: Buffer.from(body),
      key,
      patienceMs: this.patienceMs,
    });
    this.keeper?.keep(this.calls.gateways, [], [policy]);
    return (sent.missing ?? []).map((peer) => ({
      host: this.nameIn(names, peer),
      isFormer: former.includes(this.ids.idOf(peer)),
    }));
  }

  /**
   * Writes a version that supersedes those in `context`, once per key. Skips gateways in forbidden regions. Rejects with
   * the code `UNCONFIRMED` if fewer than half of the pod hosts answer, because the others may know of a deletion.
   */
  write(
    policy: PodPolicy,
    bytes: Uint8Array,
    context: Vector = [],
    key: string = randomUUID(),
  ): Promise<PodWriteResult> {
    return this.upload(policy, bytes, { context, key });
  }

  /** Like `write`, but reads up to 1 GiB piece by piece, and can store the file's name, type and date. */
  async upload(
    policy: PodPolicy,
    contents: Uint8Array | Blob | ByteSource,
    options: UploadOptions = {},
  ): Promise<PodWriteResult> {
    await this.resubmit();
    const { number } = policy.terms;
    const result = await upload(this.calls, policy, sourceOf(contents), options, () => this.where(number));
    if (!result.isSuperseded) await checkWriteQuorum(this.places, this.calls.pathOf(number), result);
    return result;
  }

  /** Reads a pod into memory. Other users need the owner's `permission`. `all` adds old versions that a legal hold retains. */
  async read(
    number: number,
    owner = this.id,
    permission: Permission | null = null,
    which: 'last' | 'all' = 'last',
  ): Promise<PodContents> {
    await this.resubmit();
    return new PodReader(this.calls, number, { owner, permission, which }).read();
  }

  /** Like `read`, but transfers a large version only when its `download` is called. */
  async open(number: number, options: OpenOptions = {}): Promise<OpenPod> {
    await this.resubmit();
    return new PodReader(this.calls, number, options).open();
  }

  /** Returns a pod's versions, policy and access receipts, without the contents. */
  async look(
    number: number,
    owner = this.id,
    permission: Permission | null = null,
    which: 'last' | 'all' = 'last',
  ): Promise<PodDescription> {
    await this.resubmit();
    const description = await new PodReader(this.calls, number, { owner, permission, which }).look();
    if (owner === this.id) this.keeper?.keep(this.calls.gateways, [], [description.policy]);
    return description;
  }

  /** Rejects with the code `TOO_FEW_HOSTS` unless more than half of the pod hosts answer, or the pod is already deleted. */
  checkDeletable(number: number): Promise<void> {
    return checkDeletionQuorum(this.places, this.calls.pathOf(number));
  }

  /**
   * Deletes a pod permanently, and waits up to `waitMs` for the certificate. Repeating the call reports the progress.
   * `force` skips `checkDeletable`. The deletion then also erases later writes at the hosts that have missed it.
   */
  async remove(
    number: number,
    waitMs = 5_000,
    { force = false }: { readonly force?: boolean } = {},
  ): Promise<PodDeletionState> {
    await this.resubmit();
    if (!force) await this.checkDeletable(number);
    const signature = signHash(this.identity, deletionHash(this.ids, this.peer, number));
    const { body, names } = await this.calls.json(records.podDeletedBody, {
      method: 'PUT',
      path: `${this.calls.pathOf(number)}/deletion`,
      body: Buffer.from(JSON.stringify({ signature })),
      // A new key for each call avoids a cached progress report.
      key: randomUUID(),
      patienceMs: Math.max(waitMs, this.patienceMs),
      waitMs,
    });
    const nameOf = (peer: Peer): string => this.nameIn(names, peer);
    const { pod, isCertified, missing, by, atWallUs } = body;
    this.keeper?.keep(this.calls.gateways, [number], [], atWallUs);
    const isQualified = !isCertified && body.signature !== '';
    const state = { pod, isCertified, isQualified, atWallUs, signature: body.signature };
    const hash = isQualified
      ? qualifiedCertificateHash(this.ids, pod, atWallUs, missing)
      : certificateHash(this.ids, pod, atWallUs);
    if ((isCertified || isQualified) && !this.ids.verify(by, hash, body.signature))
      throw new Error('the deletion certificate has an invalid signature');
    return { ...state, missing: missing.map(nameOf), by: nameOf(by) };
  }

  /** Asks every pod host in the cluster about its replica of a pod. */
  async where(number: number): Promise<ReplicaState[]> {
    await this.resubmit();
    return this.places.of(this.calls.pathOf(number));
  }

  /** Lists the owner's pods. Only data signed by the owner is trusted. Throws GatewayRefused if no pod host responds. */
  async pods(options: ListingOptions = {}): Promise<KnownPod[]> {
    const listed = await this.list(options);
    return listed.map(
      ({ state: _state, versions: _versions, vector: _vector, isFragile: _isFragile, ...pod }) => pod,
    );
  }

  /** Like `pods`, but adds each pod's `state` and `isFragile`, its current `versions`, and the `vector` that replaces them. */
  async list(options: ListingOptions = {}): Promise<ListedPod[]> {
    await this.resubmit();
    const pods = await this.places.list(options);
    const deleted = pods.flatMap(({ number, policy }) => (policy === null ? [number] : []));
    this.keeper?.keep(
      this.calls.gateways,
      deleted,
      pods.flatMap(({ policy }) => policy ?? []),
    );
    return pods;
  }

  /** Returns the name of the gateways' cluster. */
  async cluster(): Promise<string> {
    return (await this.calls.gateways.first(this.patienceMs)).cluster;
  }

  /**
   * Signs a standing consent (both locks) for a reader to read a pod for one purpose until a given time (R6.2-4). The
   * owner hands the result to the reader, also as JSON. `formatGrant` turns it into the text that `pod read` accepts.
   * @param log the pod's consent log, so that earlier withdrawals from other devices do not void the new consent
   */
  consentTo(
    number: number,
    reader: string,
    purpose: string,
    untilWallUs: number,
    log: ConsentLog = EMPTY_CONSENT_LOG,
  ): SharedConsent {
    const terms = {
      owner: this.peer,
      number: lastRevocation(log) || number,
      authorisation: STANDING,
      proposer: this.ids.peerOf(reader),
      delegate: this.peer,
      use: READING_USE,
      purpose,
      pods: [this.podId(number)],
      untilWallUs,
      uses: 0,
      wallUs: timeAfterWithdrawal(log, this.nowMs() * 1_000),
    };
    const hash = patternHash(this.ids, terms);
    return {
      terms,
      understood: signHash(this.identity, lockedPatternHash(this.ids, FIRST_LOCK, hash)),
      authorised: signHash(this.identity, lockedPatternHash(this.ids, SECOND_LOCK, hash)),
      ownerId: this.id,
    };
  }

  /** Turns an owner's standing consent into this reader's permission to read through gateways in these regions. */
  readingUnder(consent: SharedConsent, regions: readonly string[]): Permission {
    const pattern = this.renumber(consent);
    const { purpose, pods, untilWallUs } = pattern.terms;
    const terms = {
      proposer: this.peer,
      number: 1,
      round: 1,
      use: READING_USE,
      plan: '',
      purpose,
      pods,
      writtenByWallUs: untilWallUs,
      regions: [...regions],
      untilWallUs,
      uses: 0,
      answer: '',
    };
    const proposal: Proposal = { terms, signature: signHash(this.identity, proposedHash(this.ids, terms)) };
    return { proposal, pattern, understood: null, decided: null } as Permission;
  }

  /** Replaces the peer numbers of the owner's client with this client's. The signatures cover ids, so they stay valid. */
  private renumber({ ownerId, ...pattern }: SharedConsent): Pattern {
    if (ownerId === undefined) return pattern;
    const owner = this.ids.peerOf(ownerId);
    return { ...pattern, terms: { ...pattern.terms, owner, delegate: owner, proposer: this.peer } };
  }

  /** Withdraws the consent with this hash, or by default all consents. Resolves once no host can act on them. */
  async withdraw(number: number, target = ''): Promise<records.PodConsented> {
    if (target !== '') return this.say(number, { withdrawals: [this.signWithdrawal(number, target)] });
    for (let after = 0; ;) {
      const everything = this.signWithdrawal(number, WITHDRAW_ALL, after + 1);
      // The first withdrawal cancels by time, and the second by sequence number.
      const consentLog = { all: this.signWithdrawal(number, ''), withdrawals: [everything] };
      const answer = await this.say(number, consentLog);
      const isLast = answer.consentLog.withdrawals.some(
        ({ signature }) => signature === everything.signature,
      );
      if (isLast) return answer;
      // An earlier withdrawal has a higher sequence number, and consent may have been granted since. Retry above it.
      after = lastRevocation(answer.consentLog);
    }
  }

  private signWithdrawal(number: number, target: string, least = 0): Withdrawal {
    const terms = { target, wallUs: Math.max(this.nowMs() * 1_000, least) };
    const signature = signHash(this.identity, withdrawalHash(this.ids, this.podId(number), terms));
    return { ...terms, signature };
  }

  /** Fetches a pod's consent log. The log is empty if the pod does not exist or no host responds. */
  async consentOf(number: number, onSilence = (): void => undefined): Promise<ConsentLog> {
    try {
      return (await this.say(number, {})).consentLog;
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
      if (error.retryable || !error.definite) onSilence();
      return EMPTY_CONSENT_LOG;
    }
  }

  /** Adds entries to a pod's consent log. Resolves to the resulting log once they are in force (R6.2-4). */
  async say(
    number: number,
    consentLog: Partial<ConsentLog>,
    owner = this.id,
    taken: Vector = [],
  ): Promise<records.PodConsented> {
    await this.resubmit();
    const log = { matters: [], patterns: [], withdrawals: [], all: null, ...consentLog };
    const fields = { told: this.toJson(consentLogShape, log), taken: this.toJson(vectorShape, taken) };
    const { body } = await this.calls.json(records.podConsentedBody, {
      method: 'PUT',
      path: `${this.calls.pathOf(number, owner)}/consent`,
      body: Buffer.from(JSON.stringify(fields)),
      key: randomUUID(),
      patienceMs: this.patienceMs,
    });
    return body;
  }

  /** Tells hosts to drop the receipts that `look` returned. The caller must have stored them durably first. */
  async takeOver(number: number, { taken, receipts }: PodDescription): Promise<void> {
    if (receipts.length > 0)
      await this.say(number, {}, this.id, acknowledgeReceipts(this.ids, taken, receipts));
  }

  /** @internal */
  toJson<T>(shape: Shape<T>, value: unknown): unknown {
    return toJson(shape as Shape, value, (peer) => this.ids.idOf(peer));
  }

  /** @internal */
  fromJson<T>(shape: Shape<T>, json: unknown, place: string): T {
    return fromJson(shape, json, this.ids, place);
  }

  private nameIn(names: Readonly<Record<string, string>>, peer: Peer): string {
    const id = this.ids.idOf(peer);
    return names[id] ?? id;
  }
}
