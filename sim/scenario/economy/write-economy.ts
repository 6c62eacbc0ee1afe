import { NEVER_US } from '../../../core/kernel/time.ts';
import type { ResolvedEconomy, ResolvedSpending, ResolvedTariff } from './resolved-economy.ts';
import { writeAmount, writeDuration, writeShare } from '../../../formats/write-quantities.ts';

/** Converts economies back to scenario syntax. This is the inverse of `resolve-economy.ts`. */

type Written = Readonly<Record<string, unknown>>;

/** Returns the `clusters` section with the given economies substituted. */
export function withEconomies(
  { clusters }: Written,
  economies: Readonly<Record<string, ResolvedEconomy>>,
): Written {
  const own = Object.entries(clusters as Readonly<Record<string, Written>>).map(([name, cluster]) => [
    name,
    name in economies ? { ...cluster, economy: writeEconomy(economies[name]) } : cluster,
  ]);
  return { clusters: Object.fromEntries(own) };
}

function writeEconomy({
  currency,
  tariffs,
  prepaidTokens,
  mistakesPpm,
  cashMicros,
  people,
  spending,
}: ResolvedEconomy): Written {
  const [first, ...later] = tariffs;
  return {
    ...writeTariff(first, currency),
    prepaid: prepaidTokens,
    ...(mistakesPpm === undefined ? {} : { mistakes: writeShare(mistakesPpm) }),
    ...(cashMicros === undefined ? {} : { cash: writeAmount(cashMicros, currency) }),
    people: {
      accounts: writeShare(people.accountsPpm),
      income: writeAmount(people.incomeMicros, currency),
      inequality: writeShare(people.inequalityPpm),
      spends: writeShare(people.spendsPpm),
      worth: writeAmount(people.worthMicros, currency),
      late: writeShare(people.latePpm),
      never: writeShare(people.neverPpm),
      close: writeShare(people.closesPpm),
    },
    tariffs: Object.fromEntries(
      later.map((tariff) => [
        tariff.name,
        {
          from: writeDuration(tariff.fromUs),
          announced: writeDuration(tariff.announcedUs),
          ...writeTariff(tariff, currency),
        },
      ]),
    ),
    spending: spending.map((one) => writeSpending(one, currency)),
  };
}

export function writeTariff(
  tariff: Omit<ResolvedTariff, 'fromUs' | 'announcedUs'>,
  currency: string,
): Written {
  return {
    fixed: writeAmount(tariff.fixedMicros, currency),
    lifeline: tariff.lifelineRequests,
    blocks: tariff.blocks.map(({ upToTokens, microsPerThousand }) => ({
      ...(upToTokens === NEVER_US ? {} : { upTo: upToTokens }),
      price: writeAmount(microsPerThousand, currency),
    })),
    renewal: writeShare(tariff.renewalPpm),
    jobs: writeShare(tariff.jobsPpm),
    levy: writeShare(tariff.levyPpm),
    ...(tariff.storageMicros === undefined ? {} : { storage: writeAmount(tariff.storageMicros, currency) }),
  };
}

function writeSpending(one: ResolvedSpending, currency: string): Written {
  const { atUs, everyUs, untilUs, purpose, payee, isImport, fairMicros, signers } = one;
  return {
    at: writeDuration(atUs),
    for: purpose,
    to: payee,
    import: isImport,
    ...(everyUs === null ? {} : { every: writeDuration(everyUs) }),
    ...(untilUs === undefined ? {} : { until: writeDuration(untilUs) }),
    ...writeSum(one, currency),
    ...(fairMicros === null ? {} : { fair: writeAmount(fairMicros, currency) }),
    ...(signers === null ? {} : { by: [...signers] }),
  };
}

function writeSum({ micros, sharePpm, microsPerThousand }: ResolvedSpending, currency: string): Written {
  if (microsPerThousand !== undefined) return { price: writeAmount(microsPerThousand, currency) };
  return micros === null ? { share: writeShare(sharePpm ?? 0) } : { amount: writeAmount(micros, currency) };
}
