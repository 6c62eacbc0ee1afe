/** How a gateway treats pod hosts of release 0.3.0 or earlier, which know neither chunks nor marked reads. */
import type { Peer } from '../../kernel/peers.ts';
import type { Payload, Kind, BodyFor } from '../../kernel/payload.ts';
import { POD_READ, POD_WRITE } from '../../schema/kinds.ts';
import type { PodFound, PodRead } from '../../schema/pod-records.ts';
import { knowsChunks } from '../base/state.ts';
import type { Node } from '../node.ts';

function isEarlier({ self, podClient }: Node, host: Peer): boolean {
  return host !== self && !knowsChunks(podClient!.peerHosts, host);
}

/** Returns true if a write of several chunks must wait until these hosts are upgraded. */
export function needsUpgrade(
  node: Node,
  hosts: readonly { readonly peer: Peer }[],
  { kind, body }: Payload,
): boolean {
  if (kind !== POD_WRITE) return false;
  const { chunk, file } = body;
  return Boolean(chunk ?? file?.chunks) && hosts.some(({ peer }) => isEarlier(node, peer));
}

/** Returns false if the host cannot serve a request for a chunk. */
export function canServe(node: Node, host: Peer, { kind, body }: Payload): boolean {
  return kind !== POD_READ || !body.options?.chunk || !isEarlier(node, host);
}

/** Removes the fields that the host cannot decode. */
export function bodyForHost<K extends Kind>(node: Node, host: Peer, kind: K, body: BodyFor<K>): BodyFor<K> {
  if (!isEarlier(node, host)) return body;
  return kind === POD_READ ? { ...body, options: null } : kind === POD_WRITE ? { ...body, file: null } : body;
}

/** Marks the reply of a host that has not compared its replica with the others (R6.1-8). */
export function markedReply(node: Node, host: Peer, { options }: PodRead, found: PodFound): PodFound {
  return options && isEarlier(node, host) ? { ...found, mayBeStale: true } : found;
}
