import { counted } from '../../../formats/quantity-text.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import { headingOf, messageOf, rowOf, textOf } from '../elements.ts';
import { nodesOf, podsIn, STATE_LABELS } from '../nodes.ts';
import { shortNodeName } from '../../words/sentences.ts';
import type { Store } from '../store.ts';

/** Lists the pod hosts of a live federation with their replica counts. Hosts reveal pod names only to owners. */
export function drawLivePods(store: Store): HTMLElement[] {
  const rows = store.header.clusters.flatMap(({ name, label }) => {
    const hosts = nodesOf(store.header, name, 'pod-host');
    return hosts.length === 0
      ? []
      : [headingOf(label, hosts.length, 'host'), ...hosts.map((host) => drawHost(store, host))];
  });
  return [
    ...rows,
    messageOf('Pod names are private. Owners can locate a pod with: watershed pod where NAME'),
  ];
}

function drawHost(store: Store, host: number): HTMLElement {
  const { name } = store.header.nodes[host];
  const frame = frameOf(store);
  const { item, button } = rowOf('node', name);
  const counts = podsIn(frame, host);
  const [, held = 0, short = 0, deleting = 0] = counts ?? [];
  if (short + deleting > 0) button.dataset['state'] = deleting > 0 ? 'deleting' : 'short';
  const parts = [
    ...(short === 0 ? [] : [`${short} under-replicated`]),
    ...(deleting === 0
      ? []
      : [`${counted(deleting, 'deletion')} not confirmed by ${awaitedBy(store, host)}`]),
  ];
  button.append(
    textOf('entry-name', shortNodeName(name)),
    textOf(
      'entry-note',
      counts === undefined ? STATE_LABELS[frame?.states[host] ?? 'starting'] : counted(held, 'pod'),
    ),
    textOf('entry-detail', parts.join(' · ')),
  );
  return item;
}

/** Explains why a host has under-replicated pods or pending deletions. */
export function explainShortage(store: Store, host: number): string[] {
  const { header } = store;
  const frame = frameOf(store);
  if (frame === null) return [];
  const [, , short = 0, deleting = 0] = podsIn(frame, host) ?? [];
  const parts: string[] = [];
  if (short > 0) {
    const away = nodesOf(header, header.nodes[host].cluster, 'pod-host')
      .filter((one) => frame.states[one] !== 'up')
      .map((one) => `${nameOf(store, one)} (${STATE_LABELS[frame.states[one]]})`);
    parts.push(
      away.length === 0
        ? 'Replication is in progress, or a policy allows no more replicas.'
        : `Replicas are missing on ${away.join(', ')}.`,
    );
  }
  if (deleting > 0) parts.push(`Deletions are certified once confirmed by ${awaitedBy(store, host)}.`);
  return parts;
}

function frameOf({ frames, index }: Store): Frame | null {
  return frames[index] ?? null;
}

function awaitedBy(store: Store, host: number): string {
  const awaited = (frameOf(store)?.awaited ?? []).filter(([by]) => by === host);
  return awaited.length === 0 ? 'every host' : awaited.map(([, of]) => nameOf(store, of)).join(', ');
}

function nameOf({ header }: Store, node: number): string {
  return shortNodeName(header.nodes[node].name);
}
