import { isMisbehaving } from '../words/byzantine.ts';
import { findRemovedNodes } from './nodes.ts';
import { findIsolated, namesIn, overlaps } from './partitions.ts';
import type { ShownFault, Store } from './store.ts';

/** What is wrong with a node, apart from its process state. In order of precedence. */
export const CONDITION_LABELS = {
  removed: 'removed by a vote',
  byzantine: 'Byzantine',
  'cut-off': 'cut off',
  quarantined: 'quarantined',
  faulty: 'under a fault',
} as const;
export type Condition = keyof typeof CONDITION_LABELS;

/** The faults that a node's state already shows. */
const SHOWN_AS_STATE = ['crash', 'pause'];

/** Finds the nodes that are removed, Byzantine, cut off from their cluster, in quarantine or the target of a fault. */
export class NodeConditions {
  private readonly store: Store;
  private readonly numbers: ReadonlyMap<string, number>;
  private readonly targets: readonly { fault: ShownFault; condition: Condition; nodes: number[] }[];

  constructor(store: Store) {
    const { header, faults } = store;
    this.store = store;
    this.numbers = new Map(header.nodes.map(({ name }, i) => [name, i]));
    this.targets = faults
      .filter(({ kind }) => !SHOWN_AS_STATE.includes(kind))
      .map((fault) => {
        const isPartition = fault.sides !== undefined;
        const names = isPartition ? findIsolated(header, fault) : namesIn(fault);
        const nodes = names.flatMap((name) => this.numbers.get(name) ?? []);
        return { fault, condition: isPartition ? ('cut-off' as const) : ('faulty' as const), nodes };
      })
      .filter(({ nodes }) => nodes.length > 0);
  }

  /** The conditions that occur at any time in the run. */
  get occurring(): Condition[] {
    const { header, frames, events } = this.store;
    const found = new Set(this.targets.map(({ condition }) => condition));
    if (events.some(({ kind }) => kind === 'removed')) found.add('removed');
    if (header.byzantine !== undefined) found.add('byzantine');
    if (frames.some(({ quarantined }) => quarantined !== undefined)) found.add('quarantined');
    return inOrder(found);
  }

  /** Returns the conditions in the frame at the playback position, by node index. */
  now(): Map<number, Condition[]> {
    const { header, positionUs } = this.store;
    const frame = this.store.frameAt(positionUs);
    const atUs = frame?.timeUs ?? 0;
    const found = new Map<number, Condition[]>();
    const add = (node: number, condition: Condition): void => {
      found.set(node, inOrder(new Set([...(found.get(node) ?? []), condition])));
    };
    for (const name of findRemovedNodes(this.store))
      if (this.numbers.has(name)) add(this.numbers.get(name)!, 'removed');
    for (const one of header.byzantine ?? [])
      if (isMisbehaving(one, atUs)) add(this.numbers.get(one.node)!, 'byzantine');
    for (const node of frame?.quarantined ?? []) add(node, 'quarantined');
    for (const { fault, condition, nodes } of this.targets.filter((one) => overlaps(one.fault, atUs)))
      for (const node of nodes)
        if (fault.sides !== undefined || frame?.states[node] === 'up') add(node, condition);
    return found;
  }
}

function inOrder(conditions: ReadonlySet<Condition>): Condition[] {
  return (Object.keys(CONDITION_LABELS) as Condition[]).filter((one) => conditions.has(one));
}
