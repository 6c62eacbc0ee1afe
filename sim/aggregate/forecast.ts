import type { Cluster } from './cluster.ts';
import { MICROS } from './context.ts';
import type { OpinionView } from './definitions.ts';
import type { NamedTariff } from './tariff-schedule.ts';

export type Forecast = Pick<OpinionView, 'revenueChange' | 'surplusChange' | 'levyChange'>;
export const NO_CHANGE: Forecast = { revenueChange: 0, surplusChange: 0, levyChange: 0 };

/** Compares a proposed tariff with the cluster's latest one. */
export function forecastTariff({ subscribers, tariffs, status }: Cluster, proposed: NamedTariff): Forecast {
  const [before, after] = [tariffs.latest, proposed].map((tariff) => {
    const { charged, surplus } = subscribers.forecast(tariff);
    const levy = status === 'member' ? tariff.levyPpm / MICROS : 0;
    return { charged, surplus, levy, kept: charged * (1 - levy) };
  });
  const base = before.charged || after.charged;
  if (base === 0) return NO_CHANGE;
  return {
    revenueChange: (after.kept - before.kept) / base,
    surplusChange: (after.surplus - before.surplus) / base,
    levyChange: after.levy - before.levy,
  };
}
