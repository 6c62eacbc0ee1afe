import { check } from '../kernel/check.ts';
import { bitOfType, SUSPECT } from './member.ts';
import type { Membership } from './membership-state.ts';

/** Recomputes the counters and lists that are derived from the member table. */
export function assertMembership({ table, departed, suspicions, indexNodes }: Membership): void {
  let live = 0;
  let suspects = 0;
  let gone = 0;
  let indexes = 0;
  let expiryWallUs = Infinity;
  for (let row = 0; row < table.count; row++) {
    const peer = table.peerAt(row);
    const certificate = table.certificateAt(row);
    check?.('counts-true', table.find(peer) === row && certificate?.subject === peer, 'members are mixed up');
    expiryWallUs = Math.min(expiryWallUs, certificate?.untilWallUs ?? -1);
    if (table.stateAt(row) === SUSPECT) suspects++;
    if (table.isLiveAt(row)) live++;
    // A leaving node stays its own index node until it has gone.
    if (row > 0 && !table.isLiveAt(row)) gone++;
    else if ((table.typesAt(row) & bitOfType('index')) !== 0) {
      indexes++;
      check?.('counts-true', indexNodes.includes(peer), 'a live index node is not listed');
    }
  }
  check?.('counts-true', indexNodes.length === indexes, 'the list of index nodes is wrong');
  check?.('counts-true', table.nextExpiryWallUs === expiryWallUs, 'the next admission expiry is wrong');
  check?.('counts-true', table.liveCount === live && departed.length === gone, 'members are miscounted');
  check?.('counts-true', suspicions.length === suspects, 'suspicions differ from the member table');
}
