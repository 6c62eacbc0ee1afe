/**
 * Each host numbers the changes of its replicas, and states the latest number in its lease replies. Another host then
 * fetches the checksums that changed, and compares them with its own. An idle cluster therefore sends nothing per pod,
 * and after a restart only the replicas that differ are offered.
 */
import { reply, send } from '../../base/send.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { POD_INVENTORY, POD_INVENTORY_WANTED } from '../../schema/kinds.ts';
import { MAX_INVENTORY_PAGE, type Inventory } from '../../schema/pod-chunks.ts';
import { isDamaged } from '../base/staging.ts';
import { createReplicaPeer, type PodHost } from '../base/state.ts';
import type { Step } from '../node.ts';
import { pushEntry } from './replication.ts';

/** Requests the next page of a host's inventory, if it has one. The host's metadata must have arrived first. */
export function askInventory(step: Step, pods: PodHost, host: Peer): void {
  const { inventorySeq = null, inventorySeen = 0 } = pods.peerHosts.get(host) ?? {};
  if (inventorySeq !== null && inventorySeen < inventorySeq)
    send(step, POD_INVENTORY_WANTED, host, { after: inventorySeen });
}

export function onInventoryWanted(
  step: Step,
  pods: PodHost,
  envelope: Envelope<typeof POD_INVENTORY_WANTED>,
): void {
  if (!pods.areKeysListed) return;
  const { after } = envelope.body;
  const changed = pods.index.inventorySeq
    .after(after, MAX_INVENTORY_PAGE + 1, (pod, seq) => pods.entries.get(pod)!.inventorySeq === seq)
    .map((pod) => pods.entries.get(pod)!);
  const page = changed.slice(0, MAX_INVENTORY_PAGE);
  const body: Inventory = {
    boot: step.node.bootCount,
    after,
    seen: page.length === changed.length ? pods.inventorySeq : page[page.length - 1].inventorySeq,
    replicas: page.map((entry) => ({
      pod: entry.pod,
      print: isDamaged(entry) ? '' : entry.print,
      keys: [...entry.keys],
    })),
  };
  reply(step, envelope, POD_INVENTORY, body);
}

/** An equal checksum counts as an acknowledgement. Any other revokes one, and the pod is offered again. */
export function onInventory(step: Step, pods: PodHost, { from, body }: Envelope<typeof POD_INVENTORY>): void {
  const { boot, after, seen, replicas } = body;
  const host = pods.peerHosts.get(from);
  if (host?.boot !== boot || host.inventorySeen !== after) return;
  host.inventorySeen = seen;
  for (const { pod, print, keys } of replicas) {
    const entry = pods.entries.get(pod);
    if (entry === undefined || entry.metadata.deletion !== null) continue;
    const other = entry.others.get(from) ?? createReplicaPeer();
    // Equal checksums share one string, to save memory.
    other.print = print === entry.print ? entry.print : print;
    other.keys = [...keys];
    entry.others.set(from, other);
    if (print === '') other.sinceN = step.node.nextN;
    if (print !== '' && print === entry.print) Object.assign(other, { revision: entry.revision, idleUs: 0 });
    else {
      Object.assign(other, { revision: 0, verified: 0 });
      pushEntry(step, pods, entry);
    }
  }
  askInventory(step, pods, from);
}
