/** Client for a pod owner. It signs pod operations locally and sends them to gateways over HTTP. */
import { randomUUID } from 'node:crypto';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import { authorisationHash, understandingHash } from '../../core/consent/consent.ts';
import { consentShape, type Consent } from '../../core/schema/authorisations.ts';
import {
  consentLogShape,
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  FIRST_LOCK,
  permissionShape,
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
import { allowsStorage, compilePolicy, type DataLocationPolicy } from '../../core/schema/location-policy.ts';
import {
  certificateHash,
  deletionHash,
  findPodPolicyFault,
  gatewayKeyConsentHash,
  podIdOf,
  policyHash,
  qualifiedCertificateHash,
} from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy, type PolicyTerms } from '../../core/schema/pod-terms.ts';
import { acknowledgeReceipts } from '../../core/pods/base/receipts.ts';
import * as records from '../../core/schema/pod-records.ts';
import { onePerWrite, vectorOf, vectorShape, type Vector } from '../../core/schema/pod-version.ts';
import { isContentOf } from '../devices/contents.ts';
import { LiveIds, signHash, type Identity } from '../base/identity.ts';
import { fieldsOf, fromJson, toJson } from '../base/json-shape.ts';
import { GatewayCalls, type Gateway, GatewayRefused } from './gateway-calls.ts';
import type {
  KnownPod,
  PodContents,
  PodDeletionState,
  PodDescription,
  ReplicaState,
  PodWriteResult,
} from './pod-responses.ts';
import { packParcel, readParcel } from '../http/base/pod-parcel.ts';
import { PodReplicas } from './pod-replicas.ts';
import { MAX_CLOCK_ERROR_MS } from '../base/signed-request.ts';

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
  /** Total time allowed for retries, from 1 to 60,000. Default 20,000. */
  readonly patienceMs?: number;
}

const DEFAULT_PATIENCE_MS = 20_000;
/** How long a gateway's permission to decrypt a pod lasts, by the local clock. */
const DECRYPT_VALIDITY_MS = MAX_CLOCK_ERROR_MS + 60_000;
const MAX_CONTENTS_BYTES = 64 * 4 * 1024 * 1024;

export class PodOwner {
  readonly identity: Identity;
  readonly ids = new LiveIds([]);
  readonly peer: Peer;
  private readonly calls: GatewayCalls;
  private readonly places: PodReplicas;
  private readonly patienceMs: number;

  /** @param gateways gateway URLs, in order of preference */
  constructor(identity: Identity, gateways: readonly string[], options: PodOwnerOptions = {}) {
    this.identity = identity;
    this.peer = this.ids.peerOf(identity.id);
    this.patienceMs = options.patienceMs ?? DEFAULT_PATIENCE_MS;
    this.calls = new GatewayCalls(identity, gateways);
    this.places = new PodReplicas(identity, this.ids, this.calls, this.patienceMs);
  }

  get id(): string {
    return this.identity.id;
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
    sinceWallUs = Date.now() * 1_000,
  ): PodPolicy {
    const terms = { owner: this.peer, number, version, homeRegion, policy, sinceWallUs } as PolicyTerms;
    const signature = signHash(this.identity, policyHash(this.ids, terms));
    const signed = { terms, signature } as PodPolicy;
    const fault = findPodPolicyFault(this.ids, signed);
    if (fault !== null) throw GatewayRefused.definitely('BAD_POLICY', fault);
    return signed;
  }

  /** Sets a policy, and waits until no host can act on an older one. Returns the hosts that have not confirmed it. */
  async setPolicy(policy: PodPolicy, key: string = randomUUID()): Promise<readonly string[]> {
    const body = JSON.stringify(this.toJson(podPolicyShape, policy));
    const { said, names } = await this.callJson(records.podRuledBody, {
      method: 'PUT',
      path: `${this.pathOf(policy.terms.number)}/policy`,
      body: Buffer.from(body),
      key,
      patienceMs: this.patienceMs,
    });
    return (said.missing ?? []).map((peer) => this.nameIn(names, peer));
  }

  /** Writes a version that supersedes those in `context`, once per key. Skips gateways in forbidden regions. */
  async write(
    policy: PodPolicy,
    bytes: Uint8Array,
    context: Vector = [],
    key: string = randomUUID(),
  ): Promise<PodWriteResult> {
    const { homeRegion, policy: places, number } = policy.terms;
    const rule = compilePolicy(homeRegion, places);
    const head = {
      policy: this.toJson(podPolicyShape, policy),
      context: this.toJson(vectorShape, context),
    };
    const { said, names } = await this.callJson(records.podWrittenBody, {
      method: 'PUT',
      path: `${this.pathOf(number)}/contents`,
      body: packParcel(head, [bytes]),
      key,
      patienceMs: this.patienceMs,
      headersFor: (gateway) => (places.encryptionRequired ? this.decryptionHeader(number, gateway) : {}),
      findFault: ({ name, region }: Gateway) =>
        allowsStorage(rule, region)
          ? null
          : `${name} is in ${region}, which the pod's policy does not allow, so nothing was sent there`,
    });
    const primary = this.ids.idOf(said.primary);
    return { vector: said.vector, isFragile: said.isFragile, primary: names[primary] ?? primary };
  }

  /** Reads a pod. Other users need the owner's `permission`. `all` adds old versions that a legal hold retains. */
  async read(
    number: number,
    owner = this.id,
    permission: Permission | null = null,
    which: 'last' | 'all' = 'last',
  ): Promise<PodContents> {
    const answer = await this.calls.ask({
      method: 'GET',
      path: `${this.pathOf(number, owner)}/contents${which === 'all' ? '?versions=all' : ''}`,
      headers: this.consentHeader(permission),
      headersFor: (gateway) => (owner === this.id ? this.decryptionHeader(number, gateway) : {}),
      patienceMs: this.patienceMs,
    });
    // The response is already in memory, so the header needs no size limit of its own.
    const { head, content } = await readParcel(
      chunksOf(answer),
      MAX_CONTENTS_BYTES,
      undefined,
      answer.length,
    );
    const { policy, versions, vector, receipts } = this.describe(head);
    let at = 0;
    const read = versions.map((version) => {
      const bytes = content.subarray(at, (at += version.content.sizeBytes));
      if (!isContentOf(version.content, bytes))
        throw new Error('the contents from the gateway do not match their hash');
      return { ...version, bytes };
    });
    const { receipts: count } = fieldsOf(head, 'answer');
    return { policy, versions: onePerWrite(read), vector, receiptCount: Number(count ?? receipts.length) };
  }

  /** Returns a pod's versions, policy and access receipts, without the contents. */
  async look(
    number: number,
    owner = this.id,
    permission: Permission | null = null,
    which: 'last' | 'all' = 'last',
  ): Promise<PodDescription> {
    const answer = await this.calls.ask({
      method: 'GET',
      path: `${this.pathOf(number, owner)}${which === 'all' ? '?versions=all' : ''}`,
      headers: this.consentHeader(permission),
      headersFor: (gateway) => (owner === this.id ? this.decryptionHeader(number, gateway) : {}),
      patienceMs: this.patienceMs,
    });
    const described = this.describe(JSON.parse(Buffer.from(answer).toString('utf8')));
    return { ...described, versions: onePerWrite(described.versions) };
  }

  /** Deletes a pod permanently, and waits up to `waitMs` for the certificate. Repeating the call reports the progress. */
  async remove(number: number, waitMs = 5_000): Promise<PodDeletionState> {
    const signature = signHash(this.identity, deletionHash(this.ids, this.peer, number));
    const { said, names } = await this.callJson(records.podDeletedBody, {
      method: 'PUT',
      path: `${this.pathOf(number)}/deletion`,
      body: Buffer.from(JSON.stringify({ signature })),
      // A new key for each call avoids a cached progress report.
      key: randomUUID(),
      patienceMs: Math.max(waitMs, this.patienceMs),
      waitMs,
    });
    const nameOf = (peer: Peer): string => this.nameIn(names, peer);
    const { pod, isCertified, missing, by, atWallUs } = said;
    const isQualified = !isCertified && said.signature !== '';
    const state = { pod, isCertified, isQualified, atWallUs, signature: said.signature };
    const hash = isQualified
      ? qualifiedCertificateHash(this.ids, pod, atWallUs, missing)
      : certificateHash(this.ids, pod, atWallUs);
    if ((isCertified || isQualified) && !this.ids.verify(by, hash, said.signature))
      throw new Error('the deletion certificate has an invalid signature');
    return { ...state, missing: missing.map(nameOf), by: nameOf(by) };
  }

  /** Asks every pod host in the cluster about its replica of a pod. */
  where(number: number): Promise<ReplicaState[]> {
    return this.places.of(this.pathOf(number));
  }

  /** Lists the owner's pods. Only data signed by the owner is trusted. Throws GatewayRefused if no pod host responds. */
  pods(): Promise<KnownPod[]> {
    return this.places.pods();
  }

  /**
   * Signs a standing consent (both locks) for a reader to read a pod for one purpose until a given time (R6.2-4). The
   * owner hands the result to the reader.
   * @param log the pod's consent log, so that earlier withdrawals from other devices do not void the new consent
   */
  consentTo(
    number: number,
    reader: string,
    purpose: string,
    untilWallUs: number,
    log: ConsentLog = EMPTY_CONSENT_LOG,
  ): Pattern {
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
      wallUs: timeAfterWithdrawal(log, Date.now() * 1_000),
    };
    const hash = patternHash(this.ids, terms);
    return {
      terms,
      understood: signHash(this.identity, lockedPatternHash(this.ids, FIRST_LOCK, hash)),
      authorised: signHash(this.identity, lockedPatternHash(this.ids, SECOND_LOCK, hash)),
    };
  }

  /** Turns an owner's standing consent into this reader's permission to read through gateways in these regions. */
  readingUnder(pattern: Pattern, regions: readonly string[]): Permission {
    const { purpose, pods, untilWallUs } = pattern.terms;
    const terms = {
      ...{ proposer: this.peer, number: 1, round: 1, use: READING_USE, plan: '', purpose, pods },
      ...{ writtenByWallUs: untilWallUs, regions: [...regions], untilWallUs, uses: 0, answer: '' },
    };
    const proposal: Proposal = { terms, signature: signHash(this.identity, proposedHash(this.ids, terms)) };
    return { proposal, pattern, understood: null, decided: null } as Permission;
  }

  /** Withdraws the consent with this hash, or by default all consents. Resolves once no host can act on them. */
  async withdraw(number: number, target = ''): Promise<records.PodConsented> {
    if (target !== '') return this.say(number, { withdrawals: [this.signWithdrawal(number, target)] });
    for (let after = 0; ;) {
      const everything = this.signWithdrawal(number, WITHDRAW_ALL, after + 1);
      // Pod hosts of an earlier release use only the timestamp.
      const told = { all: this.signWithdrawal(number, ''), withdrawals: [everything] };
      const said = await this.say(number, told);
      const isLast = said.book.withdrawals.some(({ signature }) => signature === everything.signature);
      if (isLast) return said;
      // An earlier withdrawal has a higher sequence number, and consent may have been granted since. Retry above it.
      after = lastRevocation(said.book);
    }
  }

  private signWithdrawal(number: number, target: string, least = 0): Withdrawal {
    const said = { target, wallUs: Math.max(Date.now() * 1_000, least) };
    const signature = signHash(this.identity, withdrawalHash(this.ids, this.podId(number), said));
    return { ...said, signature };
  }

  /** Fetches a pod's consent log. The log is empty if the pod does not exist or no host responds. */
  async consentOf(number: number, onSilence = (): void => undefined): Promise<ConsentLog> {
    try {
      return (await this.say(number, {})).book;
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
      if (error.retryable || !error.definite) onSilence();
      return EMPTY_CONSENT_LOG;
    }
  }

  /** Adds entries to a pod's consent log. Resolves to the resulting log once they are in force (R6.2-4). */
  async say(
    number: number,
    told: Partial<ConsentLog>,
    owner = this.id,
    taken: Vector = [],
  ): Promise<records.PodConsented> {
    const log = { matters: [], patterns: [], withdrawals: [], all: null, ...told };
    const fields = { told: this.toJson(consentLogShape, log), taken: this.toJson(vectorShape, taken) };
    const { said } = await this.callJson(records.podConsentedBody, {
      method: 'PUT',
      path: `${this.pathOf(number, owner)}/consent`,
      body: Buffer.from(JSON.stringify(fields)),
      key: randomUUID(),
      patienceMs: this.patienceMs,
    });
    return said;
  }

  /** Tells hosts to drop the receipts that `look` returned. The caller must have stored them durably first. */
  async takeOver(number: number, { taken, receipts }: PodDescription): Promise<void> {
    if (receipts.length > 0)
      await this.say(number, {}, this.id, acknowledgeReceipts(this.ids, taken, receipts));
  }

  toJson<T>(shape: Shape<T>, value: unknown): unknown {
    return toJson(shape as Shape, value, (peer) => this.ids.idOf(peer));
  }

  fromJson<T>(shape: Shape<T>, json: unknown, place: string): T {
    return fromJson(shape, json, this.ids, place);
  }

  /** Signs a short-lived consent (both locks) for a gateway to encrypt and decrypt a pod (R6.1-4). */
  private decryptionHeader(number: number, gateway: Gateway): Record<string, string> {
    const proposal = gatewayKeyConsentHash(this.ids, this.podId(number), this.ids.peerOf(gateway.id));
    const untilWallUs = (Date.now() + DECRYPT_VALIDITY_MS) * 1_000;
    const terms = { owner: this.peer, proposal, authorisation: 0, untilWallUs };
    const opening: Consent = {
      ...terms,
      understood: signHash(this.identity, understandingHash(this.ids, this.peer, proposal)),
      authorised: signHash(this.identity, authorisationHash(this.ids, terms)),
    };
    const json = JSON.stringify(this.toJson(consentShape, opening));
    return { 'Watershed-Opening': Buffer.from(json).toString('base64url') };
  }

  private consentHeader(permission: Permission | null): Record<string, string> {
    if (permission === null) return {};
    const json = JSON.stringify(this.toJson(permissionShape, permission));
    return { 'Watershed-Consent': Buffer.from(json).toString('base64url') };
  }

  private describe(json: unknown): PodDescription {
    const { pod, said, names } = fieldsOf(json, 'answer');
    const { policy, copy } = this.fromJson(records.podFoundBody, said, 'answer');
    const { versions, receipts, taken } = copy;
    const vector = vectorOf(this.ids, versions);
    return {
      pod: String(pod),
      policy,
      versions,
      vector,
      receipts,
      taken,
      names: names as Record<string, string>,
    };
  }

  private async callJson<T>(
    shape: Shape<T>,
    call: Parameters<GatewayCalls['ask']>[0],
  ): Promise<{ said: T; names: Readonly<Record<string, string>> }> {
    const answer = fieldsOf(JSON.parse(Buffer.from(await this.calls.ask(call)).toString('utf8')), 'answer');
    const said = this.fromJson(shape, answer['said'], 'answer');
    return { said, names: answer['names'] as Record<string, string> };
  }

  private nameIn(names: Readonly<Record<string, string>>, peer: Peer): string {
    const id = this.ids.idOf(peer);
    return names[id] ?? id;
  }

  private pathOf(number: number, owner = this.id): string {
    return `/v1/pods/${owner}/${number}`;
  }
}

async function* chunksOf(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  await Promise.resolve();
  yield bytes;
}
