/** The response of `GET /v1/models`. The library exports these types, so they must not depend on those of Express. */
import type { ListedRoute } from '../../node/listed-route.ts';

export interface ListedVersion {
  readonly id: string;
  readonly version: number;
  readonly publisher: string;
  readonly sizeBytes: number;
  readonly requiredMemoryBytes: number;
  readonly licence: string;
  readonly purpose: string;
  readonly approvals: readonly string[];
  readonly regions: readonly string[];
  readonly keptIn: readonly string[];
  readonly chunks: number;
  /** Number of chunks stored here. A node that has all of them serves the version to others. */
  readonly held: number;
  /** Present while the node pulls this version: the bytes of all models that it has downloaded since its start. */
  readonly fetchedBytes?: number;
  readonly withdrawnFrom: string | null;
  /** The result of this cluster's canary trial. */
  readonly verdict: 'good' | 'bad' | null;
}

interface StablePointer {
  readonly id: string;
  readonly sequence: number;
  /** The previous stable version, or ''. */
  readonly previous: string;
}

export interface ListedModel {
  readonly name: string;
  /** The publisher's stable channel. */
  readonly stable: StablePointer | null;
  /** The version that this node runs. */
  readonly runs: { readonly id: string; readonly isTrial: boolean; readonly isLoaded: boolean } | null;
  /** Newest first. */
  readonly versions: readonly ListedVersion[];
}

export interface ModelListing {
  readonly models: readonly ListedModel[];
  /** Present with `?routes=true`. */
  readonly routes?: readonly ListedRoute[];
}
