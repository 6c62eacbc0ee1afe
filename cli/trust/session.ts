/** Reads a cluster's trust levels with the user's key. */
import type { Peer } from '../../core/kernel/peers.ts';
import { LiveIds, readIdentity, type Identity } from '../../live/base/identity.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { readTrustReport, TrustView } from '../../live/client/trust-view.ts';
import type { NodeTrustReport, TrustReport } from '../../live/http/cluster/trust-http.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';

export const KEY_ID_PATTERN = /^[0-9a-f]{64}$/;

export interface TrustContext {
  readonly at: ClusterClient;
  /** The node that the command talks to. */
  readonly url: string;
  readonly log: DecisionLog;
  readonly identity: Identity;
}

export async function openTrust(where: ClusterOptions): Promise<TrustContext> {
  const at = new ClusterClient(where);
  const { url, log } = await at.read(new LiveIds([]));
  return { at, url, log, identity: readIdentity(keyFolder(where, log.genesis.cluster)) };
}

/** Combines the report of the chosen node with those of the index nodes, which alone know the attestations. */
export async function readTrust(context: TrustContext): Promise<TrustView> {
  const { url, log, identity } = context;
  const first = await readTrustReport(url, identity);
  const indexNodes = first.nodes.filter(({ types }) => types.includes('index'));
  const others = await Promise.all(indexNodes.map((node) => readReportOf(context, node)));
  return new TrustView(
    log.ids,
    log.genesis,
    first,
    others.filter((one) => one !== null),
  );
}

/** Returns a member's report, or null if the member does not answer. */
export function readReportOf(
  { at, url, identity }: TrustContext,
  { id, name }: Pick<NodeTrustReport, 'id' | 'name'>,
): Promise<TrustReport | null> {
  const address = at.localUrlOf(name) ?? `${url.replace(/\/v1\/members\/.*|\/+$/, '')}/v1/members/${id}`;
  return readTrustReport(address, identity).catch((error: unknown) => {
    if (error instanceof CallFailed || error instanceof SyntaxError) return null;
    throw error;
  });
}

export function nameOfKey(log: DecisionLog, key: Peer): string {
  return log.operators.includes(key) ? log.callOperator(key) : log.ids.idOf(key).slice(0, 8);
}
