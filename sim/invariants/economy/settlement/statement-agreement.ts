import type { Statement } from '../../../../core/economy/ledger/settlement-documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, JOIN, LEFT } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { worldPeerOf } from '../../support/node-conditions.ts';
import { pricesOf, hadByzantineBridge } from './agreed-prices.ts';
import { writtenAccounts, type WrittenAccount } from './written-accounts.ts';

/** Checks that both clusters hold the same settlement statements, with justified amounts (R2-4, R2-9). */
export class StatementAgreementCheck extends Guarantee {
  readonly name = 'settlements-true';
  readonly holds = withinModel('settlements');
  readonly promise =
    'two clusters never hold different statements for one period, and never settle more than the cost of the answers that crossed their border';
  readonly watches = { handled: [JOIN], sent: [ANSWER, LEFT], ticks: true } as const;
  /** `costs` has the highest possible cost of each answer. `served` has totals by serving cluster, served cluster and currency. */
  private readonly costs = new Map<string, number>();
  private readonly served = new Map<string, number>();
  /** The first statement seen for each account and number. `judged` has the last number checked at each node. */
  private readonly firsts = new Map<string, { readonly statement: Statement; readonly by: string }>();
  private readonly judged = new Map<string, number>();
  /** The nodes that have reported their departure, and have not been told to rejoin. */
  private readonly gone = new Set<Machine>();

  override onHandled({ machines, operators }: World, { from, to }: Envelope): void {
    if (operators.holds(from)) this.gone.delete(machines[to]);
  }

  override onSent(
    world: World,
    { kind, from, to, origin, originBoot, n, body }: Sent<StatementAgreementCheck>,
  ): void {
    if (kind === LEFT) {
      this.gone.add(world.machines[from]);
      return;
    }
    const server = world.machines[from];
    const served = world.machines[to];
    if (server === undefined || served === undefined || server.cluster === served.cluster) return;
    const { contextTokens, generatedTokens } = body;
    for (const [currency, micros] of pricesOf(world, server.spec.cluster, served.spec.cluster)) {
      const way = `${server.spec.cluster} ${served.spec.cluster} ${currency}`;
      const key = `${way} ${origin} ${originBoot} ${n}`;
      const before = this.costs.get(key) ?? 0;
      const cost = Math.max(before, Math.floor(((contextTokens + generatedTokens) * micros) / 1_000));
      this.costs.set(key, cost);
      this.served.set(way, (this.served.get(way) ?? 0) + cost - before);
    }
  }

  override onTick(world: World): void {
    if (this.served.size === 0) return;
    for (const machine of world.own)
      for (const held of writtenAccounts(machine)) {
        const names = sidesOf(world, machine, held);
        // Byzantine bridges can agree on anything.
        if (names !== null && !hadByzantineBridge(world, names)) this.check(world, machine, held, names);
      }
  }

  private check(
    world: World,
    machine: Machine,
    held: WrittenAccount,
    names: readonly [string, string],
  ): void {
    const { statements, account } = held;
    const of = `${names.join(' ')} ${account.currency}`;
    const hasLeft = this.gone.has(machine);
    // A bridge that rejoins is judged again.
    const key = `${machine.index} ${machine.startCount} ${hasLeft} ${of}`;
    const last = statements.at(-1);
    // A statement is not published until it is on disk.
    if (
      last === undefined ||
      machine.disk.records.get(held.lastKey) === undefined ||
      this.judged.get(key) === last.number
    )
      return;
    this.judged.set(key, last.number);
    this.checked++;
    const { name } = machine.spec;
    for (const [i, server] of names.entries()) {
      const micros = statements.reduce((sum, one) => sum + (i === 0 ? one.leftMicros : one.rightMicros), 0);
      const most = this.served.get(`${server} ${names[1 - i]} ${account.currency}`) ?? 0;
      if (micros > most)
        this.violateAlways(
          world,
          `${name}: ${micros} micros are settled for work by ${server} that cost ${most}`,
        );
    }

    // A statement that reaches a bridge's disk after it has left is not its cluster's, unless a member adopts it.
    if (hasLeft) return;
    for (const statement of statements) {
      const first = this.firsts.get(`${of} ${statement.number}`);
      if (first === undefined) this.firsts.set(`${of} ${statement.number}`, { statement, by: name });
      else if (!isSame(first.statement, statement))
        this.violate(
          world,
          `${name} and ${first.by} hold different statements number ${statement.number} for ${of}`,
        );
    }
  }
}

function isSame(one: Statement, other: Statement): boolean {
  return (
    one.leftMicros === other.leftMicros &&
    one.rightMicros === other.rightMicros &&
    one.items === other.items &&
    one.wallUs === other.wallUs
  );
}

/** Returns the clusters of the last statement's left and right signers, or null if there is no statement. */
function sidesOf(
  world: World,
  machine: Machine,
  { statements }: WrittenAccount,
): readonly [string, string] | null {
  const [left, right] = (statements.at(-1)?.signatures ?? []).map(
    ({ bridge }) => world.machines[worldPeerOf(world, machine, bridge)]?.spec.cluster,
  );
  return left === undefined || right === undefined ? null : [left, right];
}
