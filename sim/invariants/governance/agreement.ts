import type { World } from '../../world/world.ts';
import { withinModel } from '../fault-model/limits.ts';
import { writtenLogs, type WrittenLog } from './decision-logs.ts';
import { Guarantee } from '../support/invariant.ts';

/** The first entry seen after a given predecessor, and the node that held it. */
interface First {
  readonly entry: string;
  readonly by: string;
}

/** Nodes agree on the decision log even across a network partition (R8.2-5). */
export class DecisionAgreementCheck extends Guarantee {
  readonly name = 'one-decision';
  readonly holds = withinModel('decisions');
  override readonly subject = 'decisions';
  readonly promise =
    'nodes never hold different decisions at the same position of a decision log, unless operators signed one of them to replace lost validators';
  readonly watches = { ticks: true } as const;
  /** Keyed by scope and preceding entry, so that a fork is reported once and not at every later height. */
  private readonly firsts = new Map<string, First>();

  /** The height and head up to which each log has been checked, by node and scope. */
  private readonly seen = new Map<string, { readonly height: number; readonly head: string }>();

  override onTick(world: World): void {
    for (const written of writtenLogs(world)) {
      const { machine, scope, log } = written;
      const { names } = log.chain;
      const height = names.length - 1;
      const head = names.at(-1)!;
      const key = `${machine.spec.name} ${scope.name}`;
      const before = this.seen.get(key);
      if (before?.head === head) continue;
      this.seen.set(key, { height, head });
      const from = before !== undefined && names[before.height] === before.head ? before.height + 1 : 0;
      for (let at = from; at <= height; at++) this.check(world, written, at);
    }
  }

  private check(world: World, { machine, scope, log }: WrittenLog, height: number): void {
    // Operators cannot know what their lost validators decided (R8.2-12). `forks-reported` checks that case.
    if ((log.decisions[height - 1]?.entry.continuedWallUs ?? null) !== null) return;
    const { names } = log.chain;
    const before = names[height - 1] ?? '';
    const entry = names[height];
    const node = machine.spec.name;

    const first = this.firsts.get(`${scope.name} ${before}`);
    if (first === undefined) {
      this.firsts.set(`${scope.name} ${before}`, { entry, by: node });
      return;
    }
    this.checked++;
    if (first.entry === entry) return;
    const position = `at height ${height} of ${scope.name}`;
    this.violateFor(
      { by: scope.cluster ?? scope.name },
      world,
      node === first.by
        ? `${node} replaces its decision ${position} with another`
        : `${node} and ${first.by} hold different decisions ${position}`,
    );
  }
}
