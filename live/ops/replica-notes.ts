/** Notes on pods whose policies allow too few of the cluster's hosts. No repair is pending, so they are not problems. */
import { counted } from '../../formats/quantity-text.ts';
import { isDeparting } from '../../core/membership/affiliation.ts';
import { isStarted } from '../../core/membership/members.ts';
import type { LiveNode } from '../node/live-node.ts';
import { type Note } from './problem.ts';
import { countPodsWithoutHost } from '../node/removal-effects.ts';
import { listAdmittedHosts } from '../node/roster.ts';

/** `confined` is the number of this host's replicas that no other host may hold. */
export function* listReplicaNotes(live: LiveNode, confined: number): Generator<Note> {
  const { node } = live.driver;
  if (!isStarted(node) || isDeparting(node)) return;
  if (confined > 0 && knowsAllHosts(live))
    yield {
      code: 'single-replica',
      message: `This host has the only replica of ${counted(confined, 'pod')}, because the policies allow no other host.`,
      remedy: 'Add a pod host in a region and at a trust level that they allow. Back up this host meanwhile.',
    };
  const unhosted = countPodsWithoutHost(live);
  if (unhosted > 0)
    yield {
      code: 'no-eligible-host',
      message: `No pod host has the region and trust level to store ${counted(unhosted, 'pod')}. Contents that only former hosts stored are lost.`,
      remedy:
        'Add or promote such a pod host. `watershed ledger pods ACCOUNT` lists pods without contents with 0 bytes; tell their owners.',
    };
}

/** A host that is in quarantine, or has not reported since this one started, may be eligible too. */
function knowsAllHosts(live: LiveNode): boolean {
  const { self, pods } = live.driver.node;
  return listAdmittedHosts(live).every(({ peer }) => {
    const host = pods?.peerHosts.get(peer);
    return peer === self || (host !== undefined && host.region !== '' && host.isQuarantined !== true);
  });
}
