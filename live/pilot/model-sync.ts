/** Returns the model synchronisation API of a node in this process. */
import { NodeModels } from '../node/model-sync.ts';
import type { LiveConsole } from '../node/console.ts';

export function modelSyncOf(console: LiveConsole): NodeModels {
  return new NodeModels(console);
}
