import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { decidingNodes, isBeyondBound, type Holding } from './decision-logs.ts';
import { Invariant } from '../invariant.ts';

/** The first entry that a node has held after some other, and who that was. */
interface First {
  readonly entry: string;
  readonly node: string;
}

/** R8.2-5: two sides of a split never find differently. */
export class OneDecision extends Invariant {
  readonly name = 'one-decision';
  readonly tier = 'guarantee';
  override readonly subject = 'decisions';
  readonly promise = 'nodes never hold different decisions in one place of a chain';
  readonly watches = { ticks: true } as const;
  /** By the name of the scope and the entry before: chains that have parted once are judged there, and not at each height after. */
  private readonly firsts = new Map<string, First>();
  /** When each entry was first seen. */
  private readonly seenUs = new Map<string, number>();
  /** How far each node's chains have been looked at, and the last entry then, by node and scope. */
  private readonly seen = new Map<string, { readonly height: number; readonly head: string }>();

  override onTick(world: World): void {
    for (const holding of decidingNodes(world)) {
      const { machine, scope, held } = holding;
      const { names, height, head } = held.archive.chain;
      const key = `${machine.spec.name} ${scope.name}`;
      const before = this.seen.get(key);
      if (before?.head === head) continue;
      this.seen.set(key, { height, head });
      const from = before !== undefined && names[before.height] === before.head ? before.height + 1 : 0;
      for (let at = from; at <= height; at++) this.judge(world, holding, at);
    }
  }

  private judge(world: World, { machine, scope, held }: Holding, height: number): void {
    const { names } = held.archive.chain;
    const [before = '', entry] = [names[height - 1], names[height]];
    const node = machine.spec.name;
    if (!this.seenUs.has(entry)) this.seenUs.set(entry, world.nowUs);
    const first = this.firsts.get(`${scope.name} ${before}`);
    if (first === undefined) {
      this.firsts.set(`${scope.name} ${before}`, { entry, node });
      return;
    }
    this.checked++;
    // What came before the entry before it was decided says nothing about it.
    const sinceUs = Math.max(0, (this.seenUs.get(before) ?? 0) - SECOND_US);
    if (first.entry === entry || isBeyondBound(world, scope, sinceUs)) return;
    this.violate(world, `${node} holds another decision ${height} of ${scope.name} than ${first.node}`);
  }
}
