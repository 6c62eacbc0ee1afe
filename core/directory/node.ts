import type * as agents from '../agents/node.ts';
import type { IndexNode } from './index-node.ts';

export interface Node extends agents.Node {
  readonly index: IndexNode | null;
}
