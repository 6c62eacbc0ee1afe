/** Queries each pod host in a cluster for an owner's pods and replicas. */
import type { Peer } from '../../core/kernel/peers.ts';
import { deletionHash, policyHash } from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';
import { confirmOwnSignature, type Identity, type LiveIds } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { DetailsCipher } from './pod-details.ts';
import { resolveUrl } from './members.ts';
import type { ReplicaResponse, KnownPod, PodPage, ReplicaState, PodListEntry } from './pod-responses.ts';

/** Timeout for each host. */
const LOOK_MS = 2_000;

/** `told` is null if the host did not respond. */
interface HostReply<T> {
  readonly host: string;
  readonly told: T | null;
}

export interface ListingOptions {
  /** Receives the name of each host that did not send its whole list. */
  readonly onSilence?: (host: string) => void;
  /** Receives each pod that a host reports as erased by operators. The owner has not signed that, so it is unverified. */
  readonly onErased?: (number: number) => void;
}

export class PodReplicas {
  private readonly identity: Identity;
  private readonly ids: LiveIds;
  private readonly owner: Peer;
  private readonly gateways: GatewayCalls;
  private readonly patienceMs: number;
  /** Signature checks by hash and signature, because every host lists the same documents. */
  private readonly checks = new Map<string, Promise<boolean>>();

  /** @param gateways used to list the pod hosts */
  constructor(identity: Identity, ids: LiveIds, gateways: GatewayCalls, patienceMs: number) {
    this.identity = identity;
    this.ids = ids;
    this.owner = ids.peerOf(identity.id);
    this.gateways = gateways;
    this.patienceMs = patienceMs;
  }

  /** Returns the state of a pod's replica on every pod host. */
  async of(pod: string): Promise<ReplicaState[]> {
    const said = await this.askHosts<ReplicaResponse>(`${pod}/copy`);
    return said.map(({ host, told }) => {
      if (told === null)
        return {
          host,
          isSilent: true,
          region: '',
          sizes: [],
          hashes: [],
          isOpen: false,
          policyVersion: 0,
          isDeleted: false,
        };
      const { region, versions, policyVersion, isDeleted, maxPodBytes, isDamaged, isQuarantined } = told;
      const sizes = versions.map(({ sizeBytes }) => sizeBytes);
      const isOpen = versions.some(({ isSealed }) => isSealed !== true);
      const hashes = versions.map(({ hash }) => hash);
      return {
        host,
        isSilent: false,
        region,
        sizes,
        hashes,
        isOpen,
        policyVersion,
        isDeleted,
        ...(maxPodBytes !== undefined && { maxPodBytes }),
        ...(isDamaged && { isDamaged }),
        ...(isQuarantined && { isQuarantined }),
      };
    });
  }

  /** Lists the owner's pods. Only data signed by the owner is trusted. Throws GatewayRefused if no host responds. */
  async pods(cipher: DetailsCipher, { onSilence, onErased }: ListingOptions): Promise<KnownPod[]> {
    const latest = new Map<number, NonNullable<PodListEntry['versions']>[number]>();
    const known = new Map<number, KnownPod>();
    const unlisted = new Set<number>();
    let haveAllAnswered = true;
    for (let from = 0; from < Infinity;) {
      const said = await this.askHosts<PodPage>(`/v1/pods/${this.identity.id}?from=${from}`);
      for (const { host, told } of said) if (told === null) onSilence?.(host);
      const pages = said.flatMap(({ told }) => told ?? []);
      if (pages.length === 0) throw GatewayRefused.definitely('NO_POD_HOST', 'no pod host answers');
      haveAllAnswered &&= pages.length === said.length;
      const entries = pages.flatMap(({ pods }) => pods);
      const checked = await Promise.all(entries.map((told) => this.readListedPod(told)));
      for (const [i, told] of entries.entries()) {
        if (told.deletion === '') onErased?.(told.number);
        if (told.versions === undefined) unlisted.add(told.number);
        const pod = checked[i] ?? null;
        const other = pod === null ? undefined : known.get(pod.number);
        // A deletion overrides every policy, and a newer policy overrides older ones.
        if (pod !== null && (other === undefined || rankOf(pod) > rankOf(other))) known.set(pod.number, pod);
        for (const version of told.versions ?? [])
          if (version.wallUs > (latest.get(told.number)?.wallUs ?? -1)) latest.set(told.number, version);
      }
      // Hosts may know different pods, so continue from the lowest cursor. Hosts of an earlier release do not paginate.
      from = Math.min(...pages.map(({ next }) => (next !== undefined && next > from ? next : Infinity)));
    }
    for (const [number, pod] of known) {
      const file = pod.policy && (await cipher.decrypt(number, latest.get(number)?.details));
      if (file !== null) known.set(number, { ...pod, file });
      else if (pod.policy !== null && !latest.has(number) && !unlisted.has(number))
        known.set(number, { ...pod, contents: haveAllAnswered ? 'none' : 'unknown' });
    }
    return [...known.values()].sort((left, right) => left.number - right.number);
  }

  private async readListedPod({ number, policy, deletion }: PodListEntry): Promise<KnownPod | null> {
    const { owner, ids } = this;
    if (typeof deletion === 'string')
      return (await this.isSigned(deletionHash(ids, owner, number), deletion))
        ? { number, policy: null }
        : null;
    const read = fromJson(podPolicyShape, policy, ids, 'policy') as PodPolicy;
    const isOwn =
      read.terms.owner === owner && (await this.isSigned(policyHash(ids, read.terms), read.signature));
    return isOwn ? { number: read.terms.number, policy: read } : null;
  }

  private isSigned(hash: string, signature: string): Promise<boolean> {
    const key = `${hash} ${signature}`;
    const check =
      this.checks.get(key) ??
      confirmOwnSignature(this.identity, hash, signature).then(
        (isConfirmed) => isConfirmed || this.ids.verify(this.owner, hash, signature),
      );
    this.checks.set(key, check);
    return check;
  }

  private async askHosts<T>(path: string): Promise<HostReply<T>[]> {
    const { patienceMs } = this;
    const { answer, url: gateway } = await this.gateways.askAny({
      method: 'GET',
      path: '/v1/pod-hosts',
      patienceMs,
    });
    const { hosts } = jsonOf<{ hosts: { name: string; url: string }[] }>(answer);
    const inOrder = hosts.sort((left, right) => (left.name < right.name ? -1 : 1));
    return Promise.all(
      inOrder.map(async ({ name: host, url }) => {
        try {
          const times = { patienceMs: LOOK_MS, waitMs: LOOK_MS };
          const said = await new GatewayCalls(this.identity, [resolveUrl(gateway, url)]).ask({
            method: 'GET',
            path,
            ...times,
          });
          return { host, told: jsonOf<T>(said) };
        } catch (error) {
          if (!(error instanceof GatewayRefused)) throw error;
          return { host, told: null };
        }
      }),
    );
  }
}

const rankOf = ({ policy }: KnownPod): number => policy?.terms.version ?? Infinity;

function jsonOf<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString('utf8')) as T;
}
