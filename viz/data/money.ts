import type { LifelinesTold } from '../../sim/checks/lifelines.ts';
import type { FifthTold, MoneyTold, TariffTold } from '../../sim/checks/money.ts';

/** Fields that may be missing: live nodes do not publish them, and older runs did not record them. */
type Untold =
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

export type MonthOfMoney = Omit<MoneyTold, Untold> & Partial<Pick<MoneyTold, Untold>> & Named;
export type DayOfLifelines = LifelinesTold & Named;

/** Billing data per cluster. It contains only public aggregates. */
export interface Money {
  readonly money: readonly MonthOfMoney[];
  readonly lifelines: readonly DayOfLifelines[];
  /** In time order. Live data also includes announced tariffs. Absent in older runs. */
  readonly tariffs?: readonly TariffTold[];
  /** Income quintiles. Absent in live mode, where incomes are unknown. */
  readonly fifths?: readonly FifthTold[];
}
