import { NodeDiscovery, type JoinOptions } from '../node/cluster-discovery.ts';
import type { LiveConsole } from '../node/console.ts';

/** Returns the cluster discovery API of a node in this process. */
export function discoveryOf(console: LiveConsole, options: JoinOptions = {}): NodeDiscovery {
  return new NodeDiscovery(console, options);
}
