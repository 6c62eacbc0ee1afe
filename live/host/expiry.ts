/** Gives a node's deadlines to its status, log and metrics, and reports those that are near or past. */
import type { Ids } from '../../core/kernel/peers.ts';
import { certificateOf } from '../../core/membership/affiliation.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import { dayOf, daysLeft, describeExpiry, expiryOf, isDue, type Expiry } from '../client/expiry.ts';
import { clusterOf } from '../cluster/board-replica.ts';
import { abridge, listDeadlines, listVouches, RENEW } from '../cluster/deadlines.ts';
import type { LiveNode } from '../node/live-node.ts';

export { DAY_MS, daysLeft, type Expiry } from '../client/expiry.ts';

type Signed = Pick<NodeConfig, 'genesis' | 'certificate' | 'attestations' | 'peerings' | 'vouches'>;

/** Lists only a node's own documents. It is for a node that is stopped or has no board. */
export function expiriesOf(
  { genesis, certificate, attestations, peerings, vouches }: Signed,
  ids: Pick<Ids, 'idOf'>,
): Expiry[] {
  const [attestation] = attestations.toSorted((left, right) => right.untilWallUs - left.untilWallUs);
  return [
    ...(certificate === null ? [] : [expiryOf('the admission', certificate, RENEW)]),
    ...(attestation === undefined ? [] : [expiryOf('the trust attestation', attestation, RENEW)]),
    ...peerings.flatMap(({ peering, revocation }) => {
      const { cluster } = peering.left.cluster === genesis.cluster ? peering.right : peering.left;
      return revocation === null ? [expiryOf(`the peering with ${cluster}`, peering, RENEW)] : [];
    }),
    ...listVouches(vouches, certificate?.subject ?? null, (peer) => ids.idOf(peer)),
  ];
}

export function expiriesOfNode(live: LiveNode): Expiry[] {
  const { node } = live.driver;
  const board = clusterOf(live)?.board;
  return board?.grants.has(node.self)
    ? listDeadlines(node, board, node.self)
    : expiriesOf({ ...node.config, certificate: certificateOf(node) }, live.ids);
}

interface ExpiryProblem {
  readonly severity: 'error' | 'warning';
  readonly area: 'expiry';
  readonly message: string;
  readonly remedy: string;
}

/** Reports the deadlines that are near or past. Those with the same remedy are one problem. */
export function* checkExpiries({ expiries }: { expiries: readonly Expiry[] }): Generator<ExpiryProblem> {
  const due = expiries.filter(isDue).sort((left, right) => left.untilMs - right.untilMs);
  for (const shared of new Set(due.map(({ remedy }) => remedy))) {
    const [first, ...others] = due.filter(({ remedy }) => remedy === shared) as [Expiry, ...Expiry[]];
    const [message, remedy] = describeExpiry(first);
    const more = others.map(({ what, untilMs }) => `${what} (${dayOf(untilMs)})`);
    yield {
      severity: daysLeft(first) < 0 && !first.isOptional ? 'error' : 'warning',
      area: 'expiry',
      message: more.length === 0 ? message : `${message} Also due: ${abridge(more, '; ')}.`,
      remedy,
    };
  }
}
