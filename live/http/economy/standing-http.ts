/** An owner reads the measures against the account. */
import type { Express } from 'express';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { NOTICE_US, noticesOf } from '../../../core/economy/ledger/notices.ts';
import { isClosed } from '../../../core/economy/ledger/restrictions.ts';
import { measuresInForce } from '../../../core/economy/ledger/standing.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { READY, type Node } from '../../../core/node/node-state.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { Denied } from '../access/denied.ts';
import { isGuarded } from '../access/guard.ts';
import { rolesOf } from '../access/roles.ts';

interface Stated {
  /** The operator's own words. */
  readonly reason: string;
  readonly wallUs: number;
}

interface Notice extends Stated {
  readonly id: string;
  /** Null for all pods of the account. */
  readonly number: number | null;
  /** Nothing is erased before this time. */
  readonly earliestWallUs: number;
  /** True once operators have also signed the order. */
  readonly isOrdered: boolean;
}

/** The response of `GET /v1/account/standing`. */
export interface AccountStanding {
  readonly isClosed: boolean;
  readonly locks: readonly Stated[];
  readonly blocks: readonly (Stated & { readonly number: number })[];
  readonly notices: readonly Notice[];
}

export function routeStanding(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/account/standing', (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call !== null) response.json(standingOf(startedNode(live), call.person, Date.now() * 1_000));
  });
  app.get('/v1/account/readers/:id', (request, response) => {
    if (authenticator.admitPerson(request, response) === null) return;
    const peer = live.ids.find(request.params.id);
    const hasRole = peer !== null && rolesOf(startedNode(live), peer).length > 0;
    // On an anonymous port, a reader needs no account.
    response.json({ isKnown: hasRole || !isGuarded(request) });
  });
}

function startedNode({ driver: { node } }: LiveNode): Node {
  if (node.phase !== READY) throw new Denied(503, 'NOT_READY', 'the node is starting; retry later', 1_000);
  return node;
}

function standingOf(node: Node, account: Peer, nowUs: number): AccountStanding {
  const records = recordsOf(node);
  const orders = measuresInForce(records, account, 'order');
  return {
    isClosed: isClosed(node, account, nowUs),
    locks: measuresInForce(records, account, 'lock').map(({ reason, wallUs }) => ({
      reason,
      wallUs,
    })),
    blocks: measuresInForce(records, account, 'block').map(({ pod, reason, wallUs }) => ({
      number: pod,
      reason,
      wallUs,
    })),
    notices: noticesOf(node.pure, records, account, nowUs).map(({ name, pod, reason, wallUs }) => ({
      id: name,
      number: pod,
      reason,
      wallUs,
      earliestWallUs: wallUs + NOTICE_US,
      isOrdered: orders.some(({ notice }) => notice === name),
    })),
  };
}
