/** Brings a gateway's API keys up to date on demand, at a rate that callers cannot raise. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  apiKeysIn,
  hasKeysUpTo,
  keyStatusOf,
  SYNC_WAIT_US,
} from '../../../core/economy/api-keys/key-status.ts';
import { findFoundingShortfall } from '../../../core/economy/api-keys/majority.ts';
import { KEYS_REFRESH } from '../../../core/economy/api-keys/replication.ts';
import { createEnvelope } from '../../../core/kernel/envelope.ts';
import type { LiveNode } from '../../node/live-node.ts';

/** The least time between two refreshes, however many requests wait for them. */
const REFRESH_MS = 200;
const POLL_MS = 25;

const refreshedMs = new WeakMap<LiveNode, number>();

/** Asks the other key hosts for their changes, unless this gateway has just done so. */
export function refreshKeys(live: LiveNode): void {
  if (performance.now() < (refreshedMs.get(live) ?? -Infinity) + REFRESH_MS) return;
  refreshedMs.set(live, performance.now());
  const { self } = live.driver.node;
  live.driver.deliverOwn(createEnvelope({ from: self, origin: self, to: self }, KEYS_REFRESH, {}));
}

/**
 * Waits for the other key hosts if this gateway does not know a key or cannot verify it, because the key may be new.
 * Resolves to false if the key is still unknown and too few hosts have replied to rule it out.
 */
export async function synchroniseKey(live: LiveNode, id: string): Promise<boolean> {
  const { driver } = live;
  const { node } = driver;
  if (node.gateway === null) return true;
  const sinceUs = driver.readClocks().monoUs;
  for (;;) {
    const now = driver.readClocks();
    const status = keyStatusOf(node, now, id);
    if (status === 'unknown' ? hasKeysUpTo(node, sinceUs) : status !== 'unverified') return true;
    // Hosts without keys do not reply, so their silence counts if they are alive.
    if (now.monoUs >= sinceUs + SYNC_WAIT_US)
      return status !== 'unknown' || (apiKeysIn(node) === null && findFoundingShortfall(node) === null);
    refreshKeys(live);
    await sleep(POLL_MS);
  }
}
