import type * as peering from '../peering/node.ts';
import type { PodClient } from './client/state.ts';
import type { PodHost } from './state.ts';

/** A node that may hold pods, or take requests to those that do. */
export interface Node extends peering.Node {
  readonly pods: PodHost | null;
  podClient: PodClient | null;
}
