import { addCost, NO_COST, roundUp, shareOf } from '../../../core/economy/ledger/amounts.ts';
import { startOfMonth } from '../../../core/economy/billing/calendar.ts';
import type { Purpose, Spending } from '../../../core/economy/ledger/documents.ts';
import { findTariff, type TariffTerms } from '../../../core/economy/ledger/tariffs.ts';
import { OK, STAGES } from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedSpending } from '../../scenario/economy/resolved-economy.ts';
import type { World } from '../../world/world.ts';
import type { Treasurer } from './treasurer.ts';

const MILLION = 1_000_000;
/** Default spending happens this far into each month, when late payers have paid. */
const USUAL_PPM = 750_000;
const USUAL: readonly Purpose[] = ['jobs', 'levy', 'operations'];

/** Returns the share of income that a tariff allocates to a purpose. Operations get the remainder. */
export function sharePpmOf({ renewalPpm, jobsPpm, levyPpm }: TariffTerms, purpose: Purpose): number {
  if (purpose === 'jobs') return jobsPpm;
  if (purpose === 'levy') return levyPpm;
  return purpose === 'infrastructure' ? renewalPpm : MILLION - renewalPpm - jobsPpm - levyPpm;
}

/** Returns the purposes that get their share of the tariff each month, because no payment is planned for them. */
export function defaultPurposes(planned: readonly ResolvedSpending[]): Purpose[] {
  return USUAL.filter((purpose) => !planned.some((one) => one.purpose === purpose));
}

/** Returns the time after which revenue and tokens count towards the first payment. */
export function accruesFromUs({ atUs, everyUs, untilUs }: ResolvedSpending): number {
  return untilUs === undefined ? -Infinity : atUs - everyUs!;
}

export interface SpendingRecord extends Pick<ResolvedSpending, 'purpose' | 'isImport' | 'fairMicros'> {
  readonly atUs: number;
  readonly micros: number;
}

export class SpendingPlan {
  readonly spent: SpendingRecord[] = [];
  /** Levy funds that have not yet paid for another cluster's usage. */
  levyMicros = 0;
  /** The spending documents that nodes have accepted. */
  readonly taken: Spending[] = [];
  /** Signed documents that no node has accepted yet. They do not count as spent. */
  private readonly signed = new Map<Spending, ResolvedSpending>();
  private readonly planned: readonly ResolvedSpending[];
  private readonly world: World;
  private readonly treasurer: Treasurer;
  /** For each planned expense, the time up to which income or usage has been accounted. */
  private readonly sharedUs: number[];

  constructor(world: World, treasurer: Treasurer, planned: readonly ResolvedSpending[]) {
    this.world = world;
    this.treasurer = treasurer;
    this.planned = [...planned, ...this.usual(planned)];
    this.sharedUs = this.planned.map(accruesFromUs);
  }

  private usual(planned: readonly ResolvedSpending[]): ResolvedSpending[] {
    const { parameters } = this.world.scenario;
    const monthUs = startOfMonth(parameters, 1) - startOfMonth(parameters, 0);
    const terms = { atUs: shareOf(monthUs, USUAL_PPM), everyUs: monthUs, micros: null, sharePpm: null };
    return defaultPurposes(planned).map((purpose) => ({
      ...terms,
      purpose,
      payee: purpose,
      isImport: false,
      fairMicros: null,
      signers: null,
    }));
  }

  start(): void {
    this.planned.forEach(({ atUs }, i) => this.treasurer.planOutlay(i, atUs));
  }

  act(i: number): void {
    const { treasurer, world, planned } = this;
    const { everyUs, untilUs = Infinity } = planned[i];
    const micros = world.nowUs < untilUs ? this.amountOf(i) : 0;
    if (micros > 0) this.spend(planned[i], micros, `${i + 1} at ${world.nowUs}`);
    if (everyUs !== null) treasurer.planOutlay(i, world.nowUs + everyUs);
    if (i === planned.length - 1) treasurer.closeBooks();
  }

  private amountOf(i: number): number {
    const { treasurer, world } = this;
    const { micros, sharePpm, purpose, microsPerThousand } = this.planned[i];
    if (micros !== null) return micros;
    const sinceUs = this.sharedUs[i];
    this.sharedUs[i] = world.nowUs;
    if (microsPerThousand !== undefined)
      return roundUp(addCost(NO_COST, this.tokensSince(sinceUs), microsPerThousand));
    const tariffs = world.payers.tariffsOf(treasurer.cluster, treasurer.speaker);
    const tariff = findTariff(tariffs, WALL_EPOCH_US + world.nowUs);
    const paid = Math.max(0, treasurer.billing.paidBetween(sinceUs, world.nowUs));
    return shareOf(paid, sharePpm ?? (tariff === null ? 0 : sharePpmOf(tariff, purpose)));
  }

  /** Sums the tokens that the cluster's own nodes have served to its users since `sinceUs`. */
  private tokensSince(sinceUs: number): number {
    let sum = 0;
    for (const { cluster, code, endedUs, answer } of this.world.users.requests)
      if (
        cluster === this.treasurer.cluster &&
        code === OK &&
        endedUs > sinceUs &&
        STAGES[answer!.stage] !== 'federation'
      )
        sum += answer!.contextTokens + answer!.generatedTokens;
    return sum;
  }

  /** A rebate is split equally among all subscribers. */
  private spend(planned: ResolvedSpending, micros: number, reference: string): void {
    const { accounts } = this.treasurer.billing;
    const payees = planned.purpose === 'rebate' ? accounts.map(({ payer }) => payer.user) : [null];
    const each = Math.floor(micros / payees.length);
    for (const payee of each > 0 ? payees : [])
      this.signed.set(this.treasurer.enterSpending(planned, each, payee, reference), planned);
  }

  onTaken(spending: Spending): void {
    // A mistaken entry is not part of the plan.
    if (!this.signed.has(spending)) return;
    const { purpose, isImport, fairMicros } = this.signed.get(spending)!;
    const { micros, wallUs, subscriber } = spending;
    this.signed.delete(spending);
    this.taken.push(spending);
    this.spent.push({ purpose, isImport, fairMicros, micros, atUs: wallUs - WALL_EPOCH_US });
    if (purpose === 'levy') this.levyMicros += micros;
    if (subscriber === null) return;
    const { accounts } = this.treasurer.billing;
    accounts.find(({ payer }) => payer.user === subscriber)!.rebates.push(spending);
  }
}
