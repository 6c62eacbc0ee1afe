import type { LifelineReport } from '../../sim/checks/lifelines.ts';
import type { QuintileReport, MoneyReport, TariffReport } from '../../sim/checks/money.ts';

/** Fields that may be missing: live nodes do not publish them, and older runs did not record them. */
type OptionalField =
  | 'fromOthersMicros'
  | 'toOthersMicros'
  | 'leakageMicros'
  | 'overpaidMicros'
  | 'arrearsMicros'
  | 'cashMicros'
  | 'lifelines'
  | 'lifelinesRefused';

/** A calendar label such as `2026-12`. Absent if the scenario sets its own month or day length. */
interface Named {
  readonly name?: string;
}

export type BillingMonth = Omit<MoneyReport, OptionalField> &
  Partial<Pick<MoneyReport, OptionalField>> &
  Named;
export type LifelineDay = LifelineReport & Named;

/** Billing data per cluster. It contains only public aggregates. */
export interface Money {
  readonly money: readonly BillingMonth[];
  readonly lifelines: readonly LifelineDay[];
  /** In time order. Live data also includes announced tariffs. Absent in older runs. */
  readonly tariffs?: readonly TariffReport[];
  /** Income quintiles. Absent in live mode, where incomes are unknown. */
  readonly fifths?: readonly QuintileReport[];
}
