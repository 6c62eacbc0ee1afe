/**
 * The key hosts of a cluster: its gateways, index nodes and pod hosts. Compute nodes are excluded because they come and
 * go. The member table forgets dead nodes, which would let a partitioned gateway found its own majority. So each host
 * stores the list, and a host is dropped from it only when it leaves or the operators remove it. The list starts
 * with the admissions on the board, because a node may get its first key during a network partition.
 */
import type { Node } from '../../feature/node.ts';
import type { Peer } from '../../kernel/peers.ts';
import { ALIVE, LEFT } from '../../membership/member.ts';
import { membersOf, memberStateOf } from '../../membership/members.ts';
import { knownContactsOf } from '../../membership/push-pull.ts';
import { hasType } from '../../schema/manifest.ts';
import { isRemoved } from '../../trust/genesis.ts';
import {
  HOST_TYPES,
  MAX_KEY_HOSTS,
  writeOwnRecord,
  type ApiKeys,
  type HostList,
  type KeysStep,
} from './state.ts';

export function isKeyHost({ config }: Node): boolean {
  return HOST_TYPES.some((type) => hasType(config.manifest, type));
}

/** Returns true if the node cannot list the hosts: it has no board and knows no other member, although it has contacts. */
export function isCutOff(node: Node): boolean {
  if (node.config.keyHosts?.includes(node.self) === true) return false;
  return node.membership!.table.count === 1 && knownContactsOf(node).length > 0;
}

/** Returns the other hosts with which this one exchanges keys. */
export function otherHostsOf(node: Node, { hosts }: ApiKeys): Peer[] {
  return hosts
    .filter(
      ({ host, changes }) => host !== node.self && changes % 2 === 0 && !isRemoved(node.config.genesis, host),
    )
    .map(({ host }) => host);
}

/** Returns the key hosts in the member table. */
export function memberHostsOf(node: Node): Peer[] {
  return [...new Set(HOST_TYPES.flatMap((type) => membersOf(node, type)))];
}

/** Merges the member table and another host's list into this node's list. */
export function updateHosts(step: KeysStep, keys: ApiKeys, reported: HostList = []): void {
  const { node } = step;
  const merged = new Map(keys.hosts.map(({ host, changes }) => [host, changes]));
  const { keyHosts = [], departed = [] } = node.config;
  if (merged.size === 0) for (const host of keyHosts) merged.set(host, 0);
  for (const { host, changes } of reported)
    if (host >= 0) merged.set(host, Math.max(changes, merged.get(host) ?? 0));
  // An outdated board may have listed a host that the member table has already forgotten.
  for (const host of departed) if (merged.get(host) === 0) merged.set(host, 1);
  for (const host of memberHostsOf(node)) {
    const changes = merged.get(host) ?? 0;
    const hasChanged = memberStateOf(node, host) === (changes % 2 === 0 ? LEFT : ALIVE);
    merged.set(host, Math.min(changes + Number(hasChanged), Number.MAX_SAFE_INTEGER));
  }
  const hosts = [...merged].slice(0, MAX_KEY_HOSTS).map(([host, changes]) => ({ host, changes }));
  if (hosts.every(({ changes }, i) => changes === keys.hosts[i]?.changes)) return;
  keys.hosts = hosts;
  writeOwnRecord(step);
}
