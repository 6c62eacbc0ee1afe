/** An operator lists an account's pods on a pod host, without their names or contents. */
import type { Express } from 'express';
import { noticeLeftUs } from '../../../core/economy/erasure/timers.ts';
import { isOperator, recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { noticesOf } from '../../../core/economy/ledger/notices.ts';
import { NOBODY, type Peer } from '../../../core/kernel/peers.ts';
import type { Now } from '../../../core/kernel/time.ts';
import { READY, type Node } from '../../../core/node/node-state.ts';
import { bytesOf, hasLegalHold } from '../../../core/pods/base/state.ts';
import { ORDERED } from '../../../core/schema/pod-terms.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { Denied } from '../access/denied.ts';

export interface HostedPod {
  readonly number: number;
  /** `deleted` by the owner, or `erased` by operators. */
  readonly state: 'stored' | 'deleted' | 'erased';
  readonly sizeBytes: number;
  readonly createdWallUs: number | null;
  readonly hasLegalHold: boolean;
}

/** The response of `GET /v1/accounts/ID/pods`. */
export interface HostedPods {
  readonly pods: readonly HostedPod[];
  /** The time left of each notice on this host, by the notice's hash. */
  readonly noticesLeftUs: Readonly<Record<string, number>>;
}

export function routeAccountPods(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/accounts/:id/pods', (request, response) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    const { node } = live.driver;
    if (node.phase !== READY)
      throw new Denied(503, 'NOT_READY', 'the pod host is starting; retry later', 1_000);
    if (!isOperator(node, call.person))
      throw new Denied(403, 'NOT_ADMITTED', "only operators may list an account's pods");
    if (node.pods === null) throw new Denied(404, 'NOT_FOUND', 'this node is not a pod host');
    response.json(listPods(node, live.ids.find(request.params.id) ?? NOBODY, live.driver.readClocks()));
  });
}

export function listPods(node: Node, account: Peer, now: Now): HostedPods {
  const pods: HostedPod[] = [];
  for (const { metadata, copy } of node.pods!.entries.values()) {
    const named = metadata.policy?.terms ?? metadata.deletion;
    if (named?.owner !== account) continue;
    const ending = metadata.deletion?.signature.startsWith(ORDERED) ? 'erased' : 'deleted';
    pods.push({
      number: named.number,
      state: metadata.deletion === null ? 'stored' : ending,
      sizeBytes: bytesOf(copy),
      createdWallUs: metadata.policy?.terms.sinceWallUs ?? null,
      hasLegalHold: hasLegalHold(metadata),
    });
  }
  const notices = noticesOf(node.pure, recordsOf(node), account, now.wallUs);
  return {
    pods,
    noticesLeftUs: Object.fromEntries(notices.map((one) => [one.name, noticeLeftUs(node, now, one)])),
  };
}
