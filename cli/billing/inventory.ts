/** Collects an account's pods from all pod hosts. */
import type { Peer } from '../../core/kernel/peers.ts';
import { readFrom } from '../../live/client/caller.ts';
import type { HostedPod, HostedPods } from '../../live/http/pods/account-pods.ts';
import type { Session } from './ledger-entry.ts';
import { ignoreFailedCall, surveyNodes, type SurveyedNode } from './measure-delivery.ts';

export interface Inventory {
  readonly pods: readonly HostedPod[];
  /** The hosts that answered, and those that did not. */
  readonly hosts: readonly (SurveyedNode & HostedPods)[];
  readonly missing: readonly SurveyedNode[];
}

export async function readInventory(session: Session, account: Peer): Promise<Inventory> {
  const { caller, ids } = session;
  const all = await surveyNodes(session, ['pod-host']);
  const path = `/v1/accounts/${ids.idOf(account)}/pods`;
  const answers = await Promise.all(
    all.map(async ({ isAnswering, url, id }) =>
      isAnswering ? readFrom(url, path, caller.identity, id).catch(ignoreFailedCall) : null,
    ),
  );
  const hosts = all.flatMap((host, i) => {
    const { pods, noticesLeftUs = {} } = (answers[i] ?? {}) as Partial<HostedPods>;
    return pods === undefined ? [] : [{ ...host, pods, noticesLeftUs }];
  });
  // A tombstone wins, and then the largest replica.
  const rankOf = ({ state, sizeBytes }: HostedPod): number =>
    state === 'stored' ? sizeBytes : Number.MAX_SAFE_INTEGER;
  const ranked = hosts
    .flatMap(({ pods }) => pods)
    .sort((left, right) => left.number - right.number || rankOf(left) - rankOf(right));
  return {
    pods: [...new Map(ranked.map((pod) => [pod.number, pod])).values()],
    hosts,
    missing: all.filter(({ id }) => hosts.every((host) => host.id !== id)),
  };
}
