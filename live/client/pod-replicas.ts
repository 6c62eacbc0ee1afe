/** Queries each pod host in a cluster for an owner's pods and replicas. */
import { GatewayCalls, GatewayRefused } from './gateway-calls.ts';
import { resolveUrl } from './members.ts';
import type { PodCalls } from './pod-calls.ts';
import { PodListing, type ListedPod } from './pod-listing.ts';
import type { ReplicaResponse, PodHostEntry, PodPage, ReplicaState } from './pod-responses.ts';

/** Timeout for each host. */
const LOOK_MS = 2_000;
/** How long the number of hosts is cached. */
const COUNT_MS = 10_000;

interface Host extends PodHostEntry {
  readonly calls: GatewayCalls;
}

export interface ListingOptions {
  /** Receives the name of each host that did not send its whole list. */
  readonly onSilence?: (host: string) => void;
  /** Receives each pod that a host reports as erased by operators. The owner has not signed that, so it is unverified. */
  readonly onErased?: (number: number) => void;
  /** Receives the number of pods listed so far. */
  readonly onListed?: (count: number) => void;
  /** Lists only the pod with this number. */
  readonly only?: number;
}

export class PodReplicas {
  private readonly calls: PodCalls;
  private readonly signatureChecks = new Map<string, Promise<boolean>>();
  private counted = { hosts: 0, untilMs: 0 };

  constructor(calls: PodCalls) {
    this.calls = calls;
  }

  /** Returns the number of pod hosts, which may be up to `COUNT_MS` old. */
  async countHosts(): Promise<number> {
    return performance.now() < this.counted.untilMs ? this.counted.hosts : (await this.findHosts()).length;
  }

  /** Returns the state of a pod's replica on every pod host. A host that is not asked counts as silent. */
  async of(pod: string, shouldAsk = (_host: PodHostEntry): boolean => true): Promise<ReplicaState[]> {
    const hosts = await this.findHosts();
    const replies = await Promise.all(
      hosts.map(async (host) => (shouldAsk(host) ? askHost<ReplicaResponse>(host, `${pod}/copy`) : null)),
    );
    return replies.map((response, i) => {
      const host = hosts[i]!.name;
      if (response === null)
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
      const { region, versions, policyVersion, isDeleted, maxPodBytes, isDamaged, isQuarantined } = response;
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
  async list({ onSilence, onErased, onListed, only }: ListingOptions): Promise<ListedPod[]> {
    const listing = new PodListing(this.calls, this.signatureChecks);
    const readList = async (host: Host): Promise<boolean> => {
      for (let from = only ?? 0; ;) {
        const page = await askHost<PodPage>(host, `/v1/pods/${this.calls.identity.id}?from=${from}`);
        if (page === null) return false;
        const pods = page.pods.filter(({ number }) => only === undefined || number === only);
        await listing.add({ ...page, pods });
        onListed?.(listing.size);
        if (only !== undefined || page.next === undefined) return true;
        if (!(page.next > from)) return false;
        from = page.next;
      }
    };
    const hosts = await this.findHosts();
    const haveAnswered = await Promise.all(hosts.map(readList));
    const silent = hosts.filter((_, i) => !haveAnswered[i]);
    for (const { name } of silent) onSilence?.(name);
    if (silent.length === hosts.length) throw GatewayRefused.definitely('NO_POD_HOST', 'no pod host answers');
    for (const number of listing.erased) onErased?.(number);
    return listing.finish(silent);
  }

  private async findHosts(): Promise<Host[]> {
    const { gateways, identity, patienceMs } = this.calls;
    const { answer, url } = await gateways.askAny({ method: 'GET', path: '/v1/pod-hosts', patienceMs });
    const { hosts } = jsonOf<{ hosts: PodHostEntry[] }>(answer);
    this.counted = { hosts: hosts.length, untilMs: performance.now() + COUNT_MS };
    return hosts
      .sort((left, right) => (left.name < right.name ? -1 : 1))
      .map((host) => ({ ...host, calls: new GatewayCalls(identity, [resolveUrl(url, host.url)]) }));
  }
}

/** Returns null if the host does not respond. */
async function askHost<T>({ calls }: Host, path: string): Promise<T | null> {
  try {
    return jsonOf<T>(await calls.ask({ method: 'GET', path, patienceMs: LOOK_MS, waitMs: LOOK_MS }));
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    return null;
  }
}

function jsonOf<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString('utf8')) as T;
}
