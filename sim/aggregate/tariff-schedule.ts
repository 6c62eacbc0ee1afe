import { shareOf } from '../../core/economy/ledger/amounts.ts';
import { findTariffFault, type TariffInForce, type TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import { codeOf, explain, type CodedReason, type Reason } from '../../core/wording/reason.ts';
import { writeAmount, writeShare } from '../../formats/write-quantities.ts';

export interface NamedTariff extends TariffTerms {
  readonly name: string;
}

/** A cluster's adopted tariffs. Each starts at the beginning of a month. */
export class TariffSchedule {
  private readonly adopted: TariffInForce[] = [];
  private readonly terms: NamedTariff[] = [];
  private readonly currency: string;
  private readonly monthUs: number;

  constructor({ currency, tariffs }: ResolvedEconomy, monthUs: number) {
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

  /** The last adopted tariff, which may not be in force yet. */
  get latest(): NamedTariff {
    return this.at(Infinity);
  }

  /** Adopts a tariff from the start of a month, if it is within the protocol's limits. Otherwise returns the reason. */
  adopt(terms: NamedTariff, month: number, parameters: Parameters): string | null {
    const next = this.inForce(terms, month, parameters.tariffNoticeUs);
    const fault = findTariffFault(
      next.tariff,
      this.adopted,
      { ...parameters, billingMonthUs: this.monthUs },
      true,
    );
    if (fault !== null) return describeFault(fault, this.currency, parameters);
    this.adopted.push(next);
    this.terms.push(terms);
    return null;
  }
}

/** Gives amounts in the currency, and names the parameter that sets the limit. */
function describeFault(fault: Reason, currency: string, { tariffRisePpm }: Parameters): string {
  if (codeOf(fault) === 'lifeline-too-small') return `${explain(fault)} (parameters.lifelineRequests)`;
  if (typeof fault === 'string' || codeOf(fault.args.at(-1)) !== 'micros') return explain(fault);
  const most = writeAmount(Number((fault.args.at(-1) as CodedReason).args[0]), currency);
  const limit = explain({ ...fault, args: fault.args.with(-1, most) });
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
