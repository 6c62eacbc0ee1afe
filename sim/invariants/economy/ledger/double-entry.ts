import type { Books } from '../../../../core/economy/billing/bookkeeping.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Treasurer } from '../../../people/economy/treasurer.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { chargesOf, microsOf } from '../support/charges.ts';
import { Guarantee } from '../../support/invariant.ts';

/** The permitted bookkeeping accounts. There is deliberately no account for owners of the cluster. */
const ACCOUNTS =
  /^(?:subscriber .+|cash|income|renewal|operations|infrastructure|jobs|levy|rebate|rounding|imports)$/;

/** Checks the monthly books against the documents that operators signed (R2-1, R2-3, R2-4, R2-6). */
export class LedgerDoubleEntryCheck extends Guarantee {
  readonly name = 'books-balanced';
  readonly holds = ALWAYS;
  readonly promise =
    'every transaction sums to zero and uses permitted accounts, every balance matches the signed documents exactly, and money leaves a region only as declared imports';
  readonly watches = { ticks: true } as const;
  private readonly judged = new Map<Treasurer, Books>();

  override onTick(world: World): void {
    for (const treasurer of world.treasurers.list) {
      const { books } = treasurer;
      if (books === null || books === this.judged.get(treasurer)) continue;
      this.judged.set(treasurer, books);
      this.check(world, treasurer, books);
    }
  }

  private check(world: World, treasurer: Treasurer, { transactions, balances }: Books): void {
    const { name } = world.scenario.clusters[treasurer.cluster];
    this.checked++;
    let abroad = 0;
    const accounts = new Set<string>();
    for (const { about, entries } of transactions) {
      const sum = entries.reduce((all, { micros }) => all + micros, 0);
      if (sum !== 0) this.violate(world, `${name}: transaction ${about} sums to ${sum}`);
      for (const { account, micros } of entries) {
        if (account === 'imports') abroad += micros;
        accounts.add(account);
      }
    }
    for (const account of accounts)
      if (!ACCOUNTS.test(account)) this.violate(world, `${name}: there is no account ${account}`);
    const declared = treasurer.outlays.taken.reduce(
      (all, { isImport, micros }) => all + (isImport ? micros : 0),
      0,
    );
    if (abroad > declared)
      this.violate(
        world,
        `${name}: ${abroad} micros have left the region, but only ${declared} were declared`,
      );
    const { billingDayUs, billingMonthUs } = world.scenario.parameters;
    if (billingDayUs === 0 || billingMonthUs === 0) return;
    const expected = balancesOf(world, treasurer.papers!);
    for (const account of new Set([...expected.keys(), ...balances.keys()])) {
      const has = balances.get(account) ?? 0;
      const due = expected.get(account) ?? 0;
      if (has !== due)
        this.violate(world, `${name}: ${account} has ${has} micros in the books instead of ${due}`);
    }
  }
}

const SPENT = ['operations', 'infrastructure', 'jobs', 'levy'];

function balancesOf(
  { scenario, identities }: World,
  {
    tariffs,
    subscriptions,
    payments,
    spendings,
    refunds = [],
    uses,
    wallUs,
  }: NonNullable<Treasurer['papers']>,
): Map<string, number> {
  // Subscribers' accounts are keyed by peer until the end, which is faster than building a name for each entry.
  const balances = new Map<string | Peer, { micros: number }>();
  const add = (account: string | Peer, micros: number): void => {
    const balance = balances.get(account);
    if (balance === undefined) balances.set(account, { micros });
    else balance.micros += micros;
  };
  for (const { subscriber, micros } of payments.filter((one) => one.wallUs <= wallUs)) {
    add('cash', micros);
    add(subscriber, -micros);
  }
  for (const { purpose, subscriber, isImport, micros } of spendings.filter((one) => one.wallUs <= wallUs)) {
    add(subscriber ?? 'cash', -micros);
    add(subscriber !== null ? 'rebate' : isImport ? 'imports' : SPENT[purpose], micros);
  }
  for (const { from, to, micros } of refunds) {
    add(from, micros);
    add(to ?? 'cash', -micros);
  }
  for (const [user, terms] of subscriptions)
    for (const charge of chargesOf(scenario.parameters, tariffs, terms, uses.get(user) ?? [], wallUs)) {
      const { fixedMicros, renewalPpm, jobsPpm, levyPpm } = charge.tariff;
      const earned = BigInt(fixedMicros + Math.floor(charge.thousandths / 1_000));
      const credit = (account: string, ppm: number): number => {
        const micros = Number((earned * BigInt(ppm)) / 1_000_000n);
        add(account, -micros);
        return micros;
      };
      const shared =
        credit('renewal', renewalPpm) +
        credit('jobs', jobsPpm) +
        credit('levy', levyPpm) +
        credit('income', 1_000_000 - renewalPpm - jobsPpm - levyPpm);
      add(user, microsOf(charge));
      // The remainder of the division goes to the rounding account.
      add('rounding', shared - microsOf(charge));
    }
  return new Map(
    [...balances].map(([account, { micros }]) => [
      typeof account === 'string' ? account : `subscriber ${identities.idOf(account)}`,
      micros,
    ]),
  );
}
