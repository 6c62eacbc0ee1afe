/** Explains why a gateway's bills may be incomplete (R2-12). */
import { setTimeout as sleep } from 'node:timers/promises';
import { billingStatusOf } from '../../../core/economy/usage/completeness.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { hasLeft } from '../../../core/membership/affiliation.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { nameOf } from '../base/http-replies.ts';

/** Catching up mostly takes about a second, so requests wait for it until this long after the first of them. */
const WAIT_MS = 3_000;
const POLL_MS = 50;

export interface DescribedGap {
  /** Only `catching-up` ends without an operator's help. */
  readonly cause: 'catching-up' | 'unreachable' | 'left';
  readonly message: string;
}

/** Returns null if the gateway has caught up, or knows of no billing. */
export function describeGap(live: LiveNode): DescribedGap | null {
  const gap = billingStatusOf(live.driver.node, live.driver.readClocks())?.gap ?? null;
  if (gap === null) return null;
  const { unreachable, unconfirmed } = gap;
  const own = `gateway ${live.config.name}`;
  if (hasLeft(live.driver.node))
    return { cause: 'left', message: `${own} has left the cluster, so only other gateways have new records` };
  const namesOf = (peers: readonly Peer[]): string => peers.map((peer) => nameOf(live, peer)).join(', ');
  if (unreachable.length > 0)
    return {
      cause: 'unreachable',
      message: `${own} cannot reach ${namesOf(unreachable)}, which may have more billing records`,
    };
  const others = namesOf(unconfirmed) || 'the other members';
  return { cause: 'catching-up', message: `${own} is still catching up with ${others}` };
}

const waitEndsMs = new WeakMap<LiveNode, number>();

/** Waits briefly while the gateway is catching up. A long catch-up delays only its first requests. */
export async function awaitCatchUp(live: LiveNode): Promise<void> {
  const endMs = waitEndsMs.get(live) ?? performance.now() + WAIT_MS;
  waitEndsMs.set(live, endMs);
  while (describeGap(live)?.cause === 'catching-up') {
    if (performance.now() >= endMs) return;
    await sleep(POLL_MS);
  }
  waitEndsMs.delete(live);
}
