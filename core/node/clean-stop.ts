/** Decides when a node that has been told to drain may stop. Live nodes and the simulator both use it. */
import { apiKeysIn } from '../economy/api-keys/key-status.ts';
import { hasUnstoredCounts } from '../economy/api-keys/state.ts';
import { isDrained } from '../joining/leaving.ts';
import type { Node } from './node-state.ts';

export const STOP_POLL_US = 50_000;
/** The node must be idle at this many consecutive polls, which gives its last responses time to be sent. */
const IDLE_POLLS = 2;
/** The most polls to wait for the last writes, which a failed disk never completes. */
export const STORE_POLLS = 20;

/** Returns true if the node has state that it stores only periodically, or at a drain command. */
export function hasUnstoredState(node: Node): boolean {
  const keys = apiKeysIn(node);
  return keys !== null && hasUnstoredCounts(keys);
}

export class CleanStop {
  private idlePolls = 0;

  /** Call this every `STOP_POLL_US` after the drain command. `store` means that the driver must repeat that command. */
  poll(node: Node): 'wait' | 'store' | 'stop' {
    this.idlePolls = isDrained(node) ? this.idlePolls + 1 : 0;
    if (this.idlePolls < IDLE_POLLS) return 'wait';
    return hasUnstoredState(node) && this.idlePolls < IDLE_POLLS + STORE_POLLS ? 'store' : 'stop';
  }
}
