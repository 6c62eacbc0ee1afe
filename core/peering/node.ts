import type * as membership from '../membership/node.ts';
import type { Border } from './sessions.ts';

export interface Node extends membership.Node {
  readonly bridge: Border | null;
}
