import type { Peer } from '../../../core/kernel/peers.ts';
import type * as kinds from '../../../core/schema/kinds.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { CodedReason } from '../../../core/wording/reason.ts';
import type { CacheablePrompt } from '../../devices/prefix-cache.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';

export interface UserRequest {
  /** Index in `requests`, in sending order. */
  readonly index: number;
  readonly user: Peer;
  /** The user's sequence number, from 1. Together with the user it identifies the request. */
  readonly n: number;
  readonly workload: number;
  readonly cluster: number;
  readonly want: RequestSpec;
  /** The length of the answer if it runs to its end. Nodes do not know it. */
  readonly outputTokens: number;
  /** The prompt's conversation or prefix hashes, if it has any. */
  readonly cacheable?: CacheablePrompt | undefined;
  /** The prompt tokens that its latest job found in a prefix cache. */
  cachedTokens?: number;
  /** The consent flows for the pods that the request reads. */
  readonly consentFlows: readonly ConsentFlow[];
  /** If a retry policy repeated the request: the first attempt, and the number of earlier ones. Otherwise null and 0. */
  readonly first: UserRequest | null;
  readonly retries: number;
  readonly askedUs: number;
  /** The current gateway, as an offset from the user's default gateway. */
  gateway: number;
  attempt: number;
  lastHeardUs: number;
  /** True once a gateway has acknowledged the request. */
  isHeld: boolean;
  /** When the first piece of a stream arrived, or the whole answer if that came first. Null until then. */
  firstTokenUs: number | null;
  /** The size of the stream's pieces so far, and when the latest one arrived. */
  streamedBytes: number;
  lastPieceUs: number;
  /** When the user will cancel the request, or null. */
  readonly cancelAtUs: number | null;
  isCancelled: boolean;
  /** Number of times that the user sent the request or its cancellation. */
  sends: number;
  endedUs: number;
  /** −1 while the request is open, then OK or an error code. */
  code: number;
  answer: kinds.Answer | null;
  /** Set if the server's context limit or KV cache cut the answer short. */
  isCut?: boolean;
  /** The refusal as its user sees it: `detail` is in English, and `reason` has the code. */
  refused:
    | (Omit<kinds.Refused, 'detail'> & { readonly detail: string; readonly reason?: CodedReason })
    | null;
}

/** Returns the time to first token in µs, or null if the request was not streamed or no piece arrived. */
export function timeToFirstToken({ askedUs, firstTokenUs }: UserRequest): number | null {
  return firstTokenUs === null ? null : firstTokenUs - askedUs;
}
