import { READY } from '../../core/node/node-state.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';
import { isWarmUp, isWithinObjective, timePerToken } from '../base/token-timings.ts';
import { viewOperations, type OperationView } from './operation-view.ts';

/** An inference request, as its user saw it. Times are in seconds. */
export interface RequestView {
  /** The id that `watershed why` accepts, e.g. `r12`. */
  readonly id: string;
  /** The user's name, cluster and region. */
  readonly user: string;
  readonly cluster: string;
  readonly region: string;
  readonly model: string;
  readonly contextTokens: number;
  /** The length of the answer if it runs to its end. */
  readonly maxTokens: number;
  /** A number that the turns of one conversation share, or null. */
  readonly session: number | null;
  readonly sentAt: number;
  /** 1, or more if a retry policy repeated the request. */
  readonly attempt: number;
  /** The id and the time of the first attempt. */
  readonly firstId: string;
  readonly firstSentAt: number;
  /** `OK`, an error code such as `OVERLOADED`, or `open` if the request has not ended. */
  readonly outcome: string;
  /** The time until the request ended, or null while it is open. */
  readonly latency: number | null;
  /** The time to first token, and the mean time per further token. Null unless the request is streamed and they are known. */
  readonly firstToken: number | null;
  readonly perToken: number | null;
  /** The length of the answer, or null if there is none. */
  readonly generatedTokens: number | null;
  /** The prompt tokens that came from a prefix cache. */
  readonly cachedTokens: number;
  /** Null if the scenario has no `objective`, or if the request is open or was cancelled. */
  readonly isWithinObjective: boolean | null;
  /** The `name` of its users or trace, or null. */
  readonly group: string | null;
  /** True if it was first sent during `warmUp`, so that the built-in metrics exclude it. */
  readonly isWarmUp: boolean;
  /** The node that computed the answer, or null if there is no answer. */
  readonly servedBy: { readonly node: string; readonly cluster: string; readonly region: string } | null;
}

/** The true state of a node. */
export interface NodeView {
  readonly name: string;
  readonly cluster: string;
  readonly region: string;
  /** The node's roles, e.g. `gateway` and `compute`. */
  readonly types: readonly string[];
  /** Whether the process is running. */
  readonly isUp: boolean;
  /** Whether it is running and has finished starting. */
  readonly isReady: boolean;
  /** The number of times that it has started. */
  readonly boots: number;
}

/** A message-level run at one moment. Its lists are copies. */
export interface RunView {
  /** The simulated time, in seconds. */
  readonly time: number;
  readonly nodes: readonly NodeView[];
  /** All inference requests so far, in the order in which they were sent. */
  readonly requests: readonly RequestView[];
  /** Everything that people have done so far, in the order in which it began. Unlike `requests`, it omits recovery probes and the final audit. */
  readonly operations: readonly OperationView[];
}

/** Builds the views of one run. It caches those of ended requests, because an invariant may read them every second. */
export class RunViews {
  private readonly ended: (RequestView | undefined)[] = [];

  run(world: World): RunView {
    const requests = lazily(() => world.users.requests.map((request) => this.request(world, request)));
    const operations = lazily(() => viewOperations(world));
    const nodes = lazily(() => viewNodes(world));
    return {
      time: world.nowUs / 1e6,
      get nodes() {
        return nodes();
      },
      get requests() {
        return requests();
      },
      get operations() {
        return operations();
      },
    };
  }

  request(world: World, request: UserRequest): RequestView {
    if (request.code < 0) return viewRequest(world, request);
    return (this.ended[request.index] ??= viewRequest(world, request));
  }
}

function lazily<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => (made ??= make());
}

/** @internal */
export function viewRequest({ scenario, identities }: World, request: UserRequest): RequestView {
  const { index, user, want, askedUs, endedUs, code, answer } = request;
  const { name: cluster, region } = scenario.clusters[request.cluster];
  const perTokenUs = timePerToken(request);
  return Object.freeze({
    id: `r${index + 1}`,
    user: identities.names[user],
    cluster,
    region,
    model: want.model,
    contextTokens: want.contextTokens,
    maxTokens: request.outputTokens,
    session: want.conversation ?? null,
    sentAt: askedUs / 1e6,
    attempt: request.retries + 1,
    firstId: `r${(request.first ?? request).index + 1}`,
    firstSentAt: (request.first ?? request).askedUs / 1e6,
    outcome: code < 0 ? 'open' : ERROR_CODES[code],
    latency: code < 0 ? null : (endedUs - askedUs) / 1e6,
    firstToken: request.firstTokenUs === null ? null : (request.firstTokenUs - askedUs) / 1e6,
    perToken: perTokenUs === null ? null : perTokenUs / 1e6,
    generatedTokens: answer?.generatedTokens ?? null,
    cachedTokens: request.cachedTokens ?? 0,
    isWithinObjective: isWithinObjective(request, scenario),
    group: scenario.workloads[request.workload].group ?? null,
    isWarmUp: isWarmUp(request, scenario),
    servedBy:
      answer === null
        ? null
        : Object.freeze({
            node: identities.names[answer.servedBy],
            cluster: answer.cluster,
            region: answer.region,
          }),
  });
}

function viewNodes({ machines }: World): NodeView[] {
  return machines.map(({ spec: { name, cluster, region, types }, isUp, node, startCount }) => ({
    name,
    cluster,
    region,
    types: [...types],
    isUp,
    isReady: isUp && node.phase === READY,
    boots: startCount,
  }));
}
