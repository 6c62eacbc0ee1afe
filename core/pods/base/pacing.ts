/**
 * Limits the offers and keys that repair has open at each host. Without a limit, a new host would spend its time on
 * offers that it cannot act on yet, and would hardly pull anything.
 */
import type { Peer } from '../../kernel/peers.ts';
import type { PodHost } from './state.ts';

const MAX_OPEN_OFFERS = 128;
/** Each lease renewal writes off this many, because some offers get no final reply. */
export const OFFERS_PER_LEASE = 32;

export function isBusy({ peerHosts }: PodHost, host: Peer): boolean {
  return (peerHosts.get(host)?.openOffers ?? 0) >= MAX_OPEN_OFFERS;
}

export function countOffers({ peerHosts }: PodHost, host: Peer, change: number): void {
  const peerHost = peerHosts.get(host);
  if (peerHost !== undefined)
    peerHost.openOffers = Math.min(MAX_OPEN_OFFERS, Math.max(0, peerHost.openOffers + change));
}
