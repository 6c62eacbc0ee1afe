import { shareOf } from '../../core/economy/ledger/amounts.ts';
import { findTariffError, type TariffInForce, type TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { ResolvedMemberAssembly } from '../scenario/aggregate/resolved-assembly.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { codeOf, explain, type CodedReason, type Reason } from '../../core/wording/reason.ts';
import { writeAmount, writeShare } from '../../formats/write-quantities.ts';

export interface NamedTariff extends TariffTerms {
  readonly name: string;
}

/** `rise` if a tariff breaks only the limit on price rises. */
export type BrokenLimit = 'rise' | 'other';

/** A cluster's adopted tariffs. Each starts at the beginning of a month. */
export class TariffSchedule {
  /** The names of the tariffs that broke a limit, with its kind. */
  readonly refused = new Map<string, BrokenLimit>();
  private readonly adopted: TariffInForce[] = [];
  private readonly terms: NamedTariff[] = [];
  private readonly currency: string;
  private readonly monthUs: number;
  private readonly assembly: ResolvedMemberAssembly | undefined;

  constructor({ currency, tariffs }: ResolvedEconomy, monthUs: number, assembly?: ResolvedMemberAssembly) {
    this.assembly = assembly;
    this.currency = currency;
    this.monthUs = monthUs;
    this.adopted.push(this.inForce(tariffs[0], 0, 0));
    this.terms.push(tariffs[0]);
  }

  private inForce(terms: NamedTariff, month: number, noticeUs: number): TariffInForce {
    const { name, fixedMicros, lifelineRequests, blocks, renewalPpm, jobsPpm, levyPpm } = terms;
    const fromWallUs = month * this.monthUs;
    const tariff = {
      genesis: '',
      currency: this.currency,
      fromWallUs,
      noticeUs,
      signatures: [],
      storageMicros: null,
      fixedMicros,
      lifelineRequests,
      blocks,
      renewalPpm,
      jobsPpm,
      levyPpm,
    };
    return { name, tariff, fromWallUs };
  }

  at(us: number): NamedTariff {
    return this.terms[this.adopted.findLastIndex(({ fromWallUs }) => fromWallUs <= us)];
  }

  /** Returns the tariff in force in a month, counted from 0. */
  inMonth(month: number): NamedTariff {
    return this.at(month * this.monthUs);
  }

  /** The last adopted tariff, which may not be in force yet. */
  get latest(): NamedTariff {
    return this.at(Infinity);
  }

  /** Today's tariff and the adopted ones, each with its first month, counted from 0. */
  get history(): { readonly tariff: NamedTariff; readonly month: number }[] {
    return this.terms.map((tariff, i) => ({ tariff, month: this.adopted[i].fromWallUs / this.monthUs }));
  }

  /** Returns the tariff that a new one for this month would replace. Only a members' assembly chooses between rivals. */
  findReplaced(month: number): NamedTariff | null {
    const isSameStart = this.adopted.at(-1)!.fromWallUs === month * this.monthUs;
    return this.assembly !== undefined && isSameStart ? this.latest : null;
  }

  /** Returns the end of the warning about a refused tariff. With an assembly, the reason already has a remedy. */
  suggestRemedy(name: string): string {
    return this.assembly === undefined && this.refused.get(name) === 'rise'
      ? '; keep its prices within the limit, or let the members vote with "governance.assembly.limitsRises: false"'
      : '';
  }

  /** Starts a tariff in a month after the latest one's start, without a decision and whatever the protocol's limits. */
  impose(terms: NamedTariff, month: number): void {
    this.adopted.push(this.inForce(terms, month, 0));
    this.terms.push(terms);
  }

  /** Adopts a tariff from the start of a month, if it is within the protocol's limits. Otherwise returns the reason. */
  adopt(terms: NamedTariff, month: number, parameters: Parameters): string | null {
    const next = this.inForce(terms, month, parameters.tariffNoticeUs);
    const kept = this.findReplaced(month) === null ? this.adopted : this.adopted.slice(0, -1);
    const limits = { ...parameters, billingMonthUs: this.monthUs };
    // Compared with its own prices, a tariff can break every limit except those on rises.
    const withoutRise = [{ ...next, fromWallUs: kept.at(-1)!.fromWallUs }];
    const otherError = findTariffError(next.tariff, withoutRise, limits, true);
    const error =
      this.assembly?.limitsRises === false ? otherError : findTariffError(next.tariff, kept, limits, true);
    if (error !== null) {
      this.refused.set(terms.name, otherError === null ? 'rise' : 'other');
      const canWaive = this.assembly !== undefined && otherError === null;
      const remedy = canWaive ? '; "limitsRises: false" in governance.assembly lifts this limit' : '';
      return describeFault(error, this.currency, parameters) + remedy;
    }
    this.refused.delete(terms.name);
    const place = kept.length;
    this.adopted[place] = next;
    this.terms[place] = terms;
    return null;
  }
}

/** Gives amounts in the currency, and names the parameter that sets the limit. */
function describeFault(error: Reason, currency: string, { tariffRisePpm }: Parameters): string {
  if (codeOf(error) === 'lifeline-too-small') return `${explain(error)} (parameters.lifelineRequests)`;
  if (typeof error === 'string' || codeOf(error.args.at(-1)) !== 'micros') return explain(error);
  const most = writeAmount(Number((error.args.at(-1) as CodedReason).args[0]), currency);
  const limit = explain({ ...error, args: error.args.with(-1, most) });
  return `${limit}, because tariffRise is ${writeShare(tariffRisePpm)} a year`;
}

/** Multiplies the fixed charge and all block prices by `ppm` millionths. */
export function scalePrices(tariff: TariffTerms, ppm: number, name: string): NamedTariff {
  return {
    ...tariff,
    name,
    fixedMicros: shareOf(tariff.fixedMicros, ppm),
    blocks: tariff.blocks.map((block) => ({
      ...block,
      microsPerThousand: shareOf(block.microsPerThousand, ppm),
    })),
  };
}
