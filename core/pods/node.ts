import type * as peering from '../peering/node.ts';
import type { PodClient } from './client/state.ts';
import type { PodHost } from './state.ts';

export interface Node extends peering.Node {
  readonly pods: PodHost | null;
  podClient: PodClient | null;
}
