import type * as models from '../models/node.ts';
import type { Compute } from './compute.ts';

export interface Node extends models.Node {
  compute: Compute | null;
}
