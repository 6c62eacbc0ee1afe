import { store } from '../../base/device-calls.ts';
import type { Peer } from '../../kernel/peers.ts';
import { DISK_FINE } from '../../schema/disk-conditions.ts';
import { recordOf, type DiskRecord } from '../../schema/disk-records.ts';
import { hasType } from '../../schema/manifest.ts';
import type { Node, Step } from '../node.ts';
import { createPodClient, type PodClient } from './state.ts';
import { KNOWN_HOSTS_KEY, MAX_KNOWN_HOSTS } from '../../schema/pod-records.ts';

/**
 * Gateways remember every pod host (R6.2-2). A new host cannot know of hosts that left earlier with pods on their
 * disks, so the gateway lists them in each deletion request. A gateway that is a pod host already has this list.
 */

function isWitness({ config, pods }: Node): boolean {
  return hasType(config.manifest, 'gateway') && pods === null;
}

export function witnessPodHost(step: Step, peer: Peer): void {
  const { node } = step;
  if (!isWitness(node)) return;
  const client = (node.podClient ??= createPodClient());
  if (client.knownHosts.includes(peer) || client.knownHosts.length >= MAX_KNOWN_HOSTS) return;
  client.knownHosts.push(peer);
  client.knownHosts.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
  storeWitness(step, client);
}

export function restoreWitness(node: Node, { knownHosts }: DiskRecord): void {
  if (knownHosts === null || !isWitness(node)) return;
  const client = (node.podClient ??= createPodClient());
  client.knownHosts = [...knownHosts.hosts];
}

function storeWitness(step: Step, client: PodClient): void {
  if (client.knownHostsWrite !== 0) return;
  client.knownHostsInWrite = client.knownHosts.length;
  const knownHosts = { hosts: [...client.knownHosts], seenWallUs: 0, removals: null, majority: null };
  const writes = [{ key: KNOWN_HOSTS_KEY, record: recordOf({ knownHosts }) }];
  client.knownHostsWrite = store(step, 'known-hosts', writes);
}

/** A failed write is retried when the next host joins. */
export function onWitnessStored(step: Step, n: number, condition: number): void {
  const { podClient: client } = step.node;
  if (client === null || client.knownHostsWrite !== n) return;
  client.knownHostsWrite = 0;
  if (condition === DISK_FINE && client.knownHostsInWrite < client.knownHosts.length)
    storeWitness(step, client);
}
