/** Routine operations in a generated federation: nodes join, leave, return, restart and are replaced. */
import { drawOne, drawSome } from '../base/sampling.ts';
import type { Group, Groups } from './nodes.ts';
import { drawBetween, oneIn, type Dice, type Entry } from './plan.ts';

export interface Operations {
  /** Describes each operation. */
  readonly summaries: string[];
  /** The nodes of each cluster, including those that join later. */
  readonly nodes: Record<string, Groups>;
  readonly orders: Entry[];
  readonly faults: Entry[];
}

interface Member {
  readonly name: string;
  readonly cluster: string;
  readonly group: Group;
}

const KINDS = ['joins', 'leaves', 'leaves and returns', 'restarts', 'is replaced'] as const;

/** Samples up to two operations, each on a different node. They start early, because some seeds last only 40 s. */
export function drawOperations(dice: Dice, nodes: Readonly<Record<string, Groups>>): Operations {
  const operations: Operations = { summaries: [], nodes: { ...nodes }, orders: [], faults: [] };
  let untouched = membersOf(nodes);
  for (const kind of drawSome(dice, KINDS, drawOne(dice, [0, 1, 1, 2, 2]))) {
    const candidates = untouched.filter((one) => !kind.startsWith('leaves') || isSpare(one, untouched));
    if (candidates.length === 0) continue;
    const member = drawOne(dice, candidates);
    untouched = untouched.filter((one) => one !== member);
    const { name } = member;
    const second = drawBetween(dice, 12, 35);
    const at = `${second}s`;
    const later = `${second + drawBetween(dice, 5, 20)}s`;
    if (kind === 'joins') {
      operations.summaries.push(`${addTwin(operations, member, 'newcomer', at, dice)} joins`);
      continue;
    }
    operations.summaries.push(`${name} ${kind}`);
    if (kind === 'restarts') operations.faults.push({ at, restart: name });
    else if (kind === 'is replaced') {
      addTwin(operations, member, 'successor', at, dice);
      operations.orders.push({ at: later, leave: name });
    } else operations.orders.push({ at, leave: name });
    if (kind === 'leaves and returns') operations.orders.push({ at: later, join: name });
  }
  return operations;
}

/** Lists the nodes that an operation may affect. The only source of a model stays as it is. */
function membersOf(nodes: Readonly<Record<string, Groups>>): Member[] {
  return Object.entries(nodes).flatMap(([cluster, groups]) =>
    Object.entries(groups)
      .filter(([, group]) => !('publishes' in group))
      .flatMap(([name, group]) =>
        Array.from({ length: group.count }, (_, i) => ({
          name: `${cluster}/${name}-${i + 1}`,
          cluster,
          group,
        })),
      ),
  );
}

/** Returns true if other members of the node's cluster have each of its roles. */
function isSpare(member: Member, members: readonly Member[]): boolean {
  const others = members.filter((other) => other !== member && other.cluster === member.cluster);
  return member.group.types.every((role) => others.some(({ group }) => group.types.includes(role)));
}

/** Adds a node like `member` that joins at the given time, and returns its name. */
function addTwin(
  { nodes }: Operations,
  { cluster, group }: Member,
  name: string,
  joins: string,
  dice: Dice,
): string {
  const approval = oneIn(dice, 4) ? { approvedAfter: '3s' } : {};
  nodes[cluster] = { ...nodes[cluster], [name]: { ...group, count: 1, joins, ...approval } };
  return `${cluster}/${name}-1`;
}
