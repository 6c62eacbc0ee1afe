/** The typed client of `watershed/live`. It signs requests with one key, and reaches a cluster through its gateways. */
import { randomUUID } from 'node:crypto';
import { CLUSTERS, FIND_CLUSTERS } from '../../core/schema/kinds.ts';
import { describeCluster, type Cluster } from '../node/cluster-discovery.ts';
import { trustCertificates } from '../base/http-client.ts';
import { readIdentity, type Identity } from '../base/identity.ts';
import type { AnswerJson } from '../devices/payloads.ts';
import type { ListedModel } from '../http/models/listed-models.ts';
import { ApiKeyClient } from './api-keys.ts';
import { Caller } from './caller.ts';
import { GatewayCalls } from './gateway-calls.ts';
import { listMembers, type Member } from './members.ts';
import type { TrustLevel } from './node-manifest.ts';
import { openPodOwner } from './pod-keeper.ts';
import type { PodOwner } from './pod-owner.ts';
import { listModelsAt } from './publisher.ts';
import { askStreamed } from './streamed-answer.ts';
import { acceptGatewayInvitation } from '../base/gateway-invitation.ts';

export interface ClientOptions {
  /** A gateway's URL or invitation, or several in order of preference. */
  readonly gateway: string | readonly string[];
  /** The folder of the key that signs requests, as made by `watershed pod key`. It also keeps deletions and policies. */
  readonly key: string;
  /** PEM certificates. If given, this process trusts only these for the gateways. */
  readonly ca?: string | Buffer;
}

export interface Question {
  readonly model: string;
  /** The prompt, or the text to embed. */
  readonly text: string;
  /** Regions that may process the request. The gateway sets the default. */
  readonly regions?: readonly string[];
  /** The default is `community`. */
  readonly minTrust?: TrustLevel;
  readonly maxTokens?: number;
  /** From 10 to the gateway's `maxDeadline` (600,000 unless changed). The default is 30,000. */
  readonly deadlineMs?: number;
}

export interface Answer {
  /** The model's output, in the form that `POST /v1/ask` documents. */
  readonly answer: AnswerJson;
  readonly model: string;
  readonly servedBy: string;
  readonly cluster: string;
  readonly region: string;
  readonly tokens: { readonly context: number; readonly generated: number };
  readonly timings: { readonly totalMs: number; readonly queuedMs: number; readonly computedMs: number };
  readonly requestId: string;
  /** The signed receipt, if the request was billed. */
  readonly receipt?: unknown;
}

const DEFAULT_DEADLINE_MS = 30_000;
const CONNECT_MS = 5_000;

/** Resolves once a gateway has answered. Rejects with GatewayRefused if none does. */
export async function connect({ gateway, key, ca }: ClientOptions): Promise<Client> {
  const gateways = [gateway].flat().map(acceptGatewayInvitation);
  const invalid = gateways.find((url) => !/^https?:\/\//.test(url) || !URL.canParse(url));
  if (invalid !== undefined)
    throw new TypeError(`gateway: expected a URL such as https://gateway.example.org:7443, found ${invalid}`);
  if (ca !== undefined) for (const url of gateways) trustCertificates(ca.toString(), url);
  const identity = readIdentity(key);
  const calls = new GatewayCalls(identity, gateways);
  await calls.first(CONNECT_MS);
  return new Client(identity, gateways, calls, key);
}

/** A client holds no connection, so it need not be closed. */
export class Client {
  /** The id of the key, which an operator needs to open an account. */
  readonly id: string;
  readonly pods: PodOwner;
  readonly apiKeys: ApiKeyClient;
  readonly #identity: Identity;
  readonly #gateways: readonly string[];
  readonly #calls: GatewayCalls;

  constructor(identity: Identity, gateways: readonly string[], calls: GatewayCalls, folder: string) {
    this.id = identity.id;
    this.pods = openPodOwner(identity, gateways, folder, (text) => process.emitWarning(text));
    this.apiKeys = new ApiKeyClient(identity, gateways);
    this.#identity = identity;
    this.#gateways = gateways;
    this.#calls = calls;
  }

  /** Runs inference, and passes generated text to `onText` as it arrives. Rejects with GatewayRefused. */
  async ask(question: Question, onText: (text: string) => void = () => undefined): Promise<Answer> {
    const waitMs = question.deadlineMs ?? DEFAULT_DEADLINE_MS;
    // Gateways do not share idempotency keys, so a retry at another one could be billed twice.
    const { url } = await this.#calls.first(CONNECT_MS);
    const call = {
      method: 'POST' as const,
      path: '/v1/ask',
      headers: { 'Content-Type': 'application/json' },
      body: Buffer.from(JSON.stringify({ ...question, stream: true })),
      key: randomUUID(),
      patienceMs: waitMs,
      waitMs,
      isRefusalCached: true,
    };
    return (await askStreamed(new GatewayCalls(this.#identity, [url]), call, onText)) as unknown as Answer;
  }

  /** Lists the cluster's nodes. This method and the following ones reject with CallFailed. */
  members(): Promise<Member[]> {
    return listMembers(this.#gateways, this.#identity);
  }

  /** Lists the published models that a member knows. The default is the gateway. */
  async models(member?: Member): Promise<readonly ListedModel[]> {
    return listModelsAt((member ?? (await this.members())[0]!).url, this.#identity);
  }

  /** Lists the clusters that this cluster has heard of. Discovery does not imply trust. */
  async discoverClusters(): Promise<Cluster[]> {
    const caller = await Caller.open((await this.members())[0]!.url, this.#identity);
    try {
      const found: Cluster[] = [];
      for (;;) {
        const { clusters, total } = await caller.ask(FIND_CLUSTERS, { from: found.length }, CLUSTERS);
        found.push(...clusters.map(describeCluster));
        if (clusters.length === 0 || found.length >= total) return found;
      }
    } finally {
      caller.close();
    }
  }
}
