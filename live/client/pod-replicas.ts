/** What pod hosts of a cluster say to an owner, each for itself: which pods they know, and what lies on their disks. */
import type { Peer } from '../../core/kernel/peers.ts';
import { findPodPolicyFault, isDeletionSigned } from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { CopyTold, KnownPod, PageTold, PodPlace, PodTold } from './pod-responses.ts';

/** A host that has not said by then what it has is told of as silent, in ms. */
const LOOK_MS = 2_000;

/** Null: it does not answer. */
interface HostTold<T> {
  readonly host: string;
  readonly told: T | null;
}

export class PodPlaces {
  private readonly identity: Identity;
  private readonly ids: LiveIds;
  private readonly owner: Peer;
  private readonly gateways: GatewayCalls;
  private readonly patienceMs: number;

  /** @param gateways who is asked which pod hosts there are */
  constructor(identity: Identity, ids: LiveIds, gateways: GatewayCalls, patienceMs: number) {
    this.identity = identity;
    this.ids = ids;
    this.owner = ids.peerOf(identity.id);
    this.gateways = gateways;
    this.patienceMs = patienceMs;
  }

  /** What every pod host has on its disk of a pod. */
  async of(pod: string): Promise<PodPlace[]> {
    const said = await this.askHosts<CopyTold>(`${pod}/copy`);
    return said.map(({ host, told }) => {
      if (told === null)
        return {
          ...{ host, isSilent: true, region: '', sizes: [], isOpen: false },
          policyVersion: 0,
          isDeleted: false,
        };
      const { region, versions, policyVersion, isDeleted } = told;
      const sizes = versions.map(({ sizeBytes }) => sizeBytes);
      const isOpen = versions.some(({ isSealed }) => isSealed !== true);
      const place = { host, isSilent: false, region, sizes, isOpen, policyVersion, isDeleted };
      return told.isQuarantined === true ? { ...place, isQuarantined: true } : place;
    });
  }

  /** All pods of the owner. Of what hosts say only what the owner has signed counts. Throws GatewayRefused if none answers. */
  async pods(): Promise<KnownPod[]> {
    const known = new Map<number, KnownPod>();
    for (let from = 0; from < Infinity;) {
      const said = await this.askHosts<PageTold>(`/v1/pods/${this.identity.id}?from=${from}`);
      const pages = said.flatMap(({ told }) => told ?? []);
      if (pages.length === 0) throw GatewayRefused.definitely('NO_POD_HOST', 'no pod host answers');
      for (const told of pages.flatMap(({ pods }) => pods)) {
        const pod = this.readTold(told);
        const other = pod === null ? undefined : known.get(pod.number);
        // A deletion beats every policy, and a later policy the earlier ones.
        if (pod !== null && (other === undefined || rankOf(pod) > rankOf(other))) known.set(pod.number, pod);
      }
      // Hosts may know of different pods: the next page begins where the first of them has stopped. Hosts of an earlier release tell all at once.
      from = Math.min(...pages.map(({ next }) => (next !== undefined && next > from ? next : Infinity)));
    }
    return [...known.values()].sort((left, right) => left.number - right.number);
  }

  private readTold({ number, policy, deletion }: PodTold): KnownPod | null {
    const { owner, ids } = this;
    if (typeof deletion === 'string')
      return isDeletionSigned(ids, { owner, number, signature: deletion }) ? { number, policy: null } : null;
    const read = fromJson(podPolicyShape, policy, ids, 'policy') as PodPolicy;
    const isOwn = read.terms.owner === owner && findPodPolicyFault(ids, read) === null;
    return isOwn ? { number: read.terms.number, policy: read } : null;
  }

  private async askHosts<T>(path: string): Promise<HostTold<T>[]> {
    const { patienceMs } = this;
    const answer = await this.gateways.ask({ method: 'GET', path: '/v1/pod-hosts', patienceMs });
    const { hosts } = jsonOf<{ hosts: { name: string; url: string }[] }>(answer);
    const inOrder = hosts.sort((left, right) => (left.name < right.name ? -1 : 1));
    return Promise.all(
      inOrder.map(async ({ name: host, url }) => {
        try {
          const times = { patienceMs: LOOK_MS, waitMs: LOOK_MS };
          const said = await new GatewayCalls(this.identity, [url]).ask({ method: 'GET', path, ...times });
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
