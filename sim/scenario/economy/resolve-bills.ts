/** The `bills` section, which prices a short run's load as if it lasted a month. */
import { DEFAULT_TARIFF } from '../../../formats/default-tariff.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { SectionReader } from '../sections.ts';
import { billsSchema } from './economy-schema.ts';
import { checkBlocks, readTariff, resolveCurrency } from './resolve-economy.ts';

export function resolveBills(reader: SectionReader, problems: Problems): Pick<ResolvedScenario, 'bills'> {
  const item = reader.single('bills', billsSchema);
  if (item === null || item.value === null) return {};
  const { place, value } = item;
  checkBlocks(value, place, problems);
  return {
    bills: {
      currency: resolveCurrency([{ place, value }], problems),
      tariff: { ...DEFAULT_TARIFF, ...readTariff(value) },
      accounts: value.accounts,
      prepaidTokens: value.prepaid ?? 0,
    },
  };
}
