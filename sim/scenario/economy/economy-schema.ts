import type { z } from 'zod';
import { MAX_BLOCKS, PURPOSES } from '../../../core/economy/ledger/documents.ts';
import {
  probabilityField,
  choiceField,
  countField,
  durationField,
  flagField,
  listField,
  mapField,
  NAME,
  namedField,
  textField,
} from '../../../formats/fields.ts';
import { moneyField } from '../../../formats/money.ts';
import { operatorsField } from '../base/domain-fields.ts';
import { equalRevenueField } from './equal-revenue.ts';

const MOST_TOKENS = 1_000_000_000;

const tariffFields = {
  fixed: moneyField('Fixed monthly charge per account. Default 3EUR.').optional(),
  lifeline: countField(
    'Free requests per day, which are shed last under overload. Default 20.',
    0,
    100_000,
  ).optional(),
  blocks: listField(
    'Price tiers by monthly token usage. Default 0.002EUR per thousand tokens up to 100000, then 0.004EUR.',
    mapField('A price tier.', {
      upTo: countField(
        'Upper limit of the tier in tokens per month. The last tier has no limit.',
        1,
        MOST_TOKENS,
      ).optional(),
      price: moneyField('Price per thousand tokens.'),
    }),
    1,
  )
    .max(MAX_BLOCKS, { error: `at most ${MAX_BLOCKS} blocks` })
    .optional(),
  storage: moneyField(
    'Price per thousand MiB-hours of pod storage. If set, pod owners also have accounts. Default: free.',
  ).optional(),
  renewal: probabilityField('Share of revenue reserved for new hardware. Default 20%.').optional(),
  jobs: probabilityField('Share of revenue for jobs in the region. Default 30%.').optional(),
  levy: probabilityField('Share of revenue that subsidises other regions. Default 5%.').optional(),
};

const tariffSchema = mapField(
  'A later tariff. It inherits omitted fields from the tariff that starts before it.',
  {
    from: durationField('Time at which the tariff takes effect.'),
    announced: durationField(
      'Time at which operators sign and announce the tariff. Default: as late as the tariffNotice parameter allows.',
    ).optional(),
    ...tariffFields,
    equalRevenue: equalRevenueField.optional(),
  },
);
export type WrittenTariff = Omit<z.output<typeof tariffSchema>, 'from' | 'announced' | 'equalRevenue'>;

const peopleSchema = mapField('The incomes and payment behaviour of users.', {
  accounts: probabilityField('Share of users who have an account. Default 100%.').optional(),
  income: moneyField('Mean monthly income. Default 2000EUR.').optional(),
  inequality: probabilityField(
    'Gini coefficient of incomes, from 0% (all equal) to 100%. Default 35%.',
  ).optional(),
  spends: probabilityField(
    'Maximum share of income that a user spends. Any unpaid part of the fixed charge becomes debt. Default 2%.',
  ).optional(),
  worth: moneyField(
    'Mean value of an answer to a user with an average income. Users skip requests that cost more than their value. Default 0.10EUR.',
  ).optional(),
  late: probabilityField('Share of users who pay half a month late. Default 10%.').optional(),
  never: probabilityField('Share of users who never pay, although they could. Default 0%.').optional(),
  close: probabilityField('Share of users who close their account during the run. Default 0%.').optional(),
});

const spendingSchema = mapField('A payment by the operators. Give one of amount, share and price.', {
  at: durationField('Time since the start of the run.'),
  every: durationField(
    'Interval at which the payment repeats. Default: it does not repeat.',
    1_000_000,
  ).optional(),
  until: durationField(
    'A repeated payment is made only before this time, and its first share or price covers only one interval. Default: it never ends.',
  ).optional(),
  for: choiceField('Purpose of the payment. No purpose allows payments to owners.', PURPOSES),
  amount: moneyField('A fixed amount.').optional(),
  share: probabilityField(
    'A share of the revenue since the previous payment, or since the start of the run.',
  ).optional(),
  price: moneyField(
    'A cost per thousand tokens, e.g. for energy. It applies to tokens that the cluster computed for its own users since the previous payment.',
  ).optional(),
  to: textField('The payee. Default: the name of the purpose.').optional(),
  import: flagField('Whether the money leaves the region. Default false.').optional(),
  fair: moneyField('The market price. Anything paid above it is reported as overpayment.').optional(),
  by: operatorsField('The operators who sign the payment. Default: all.').optional(),
});
export type WrittenSpending = z.output<typeof spendingSchema>;

export const economySchema = mapField('The tariffs, customers and spending of a cluster.', {
  ...tariffFields,
  prepaid: countField(
    'Tokens per month included in the fixed charge. Default 20000.',
    0,
    MOST_TOKENS,
  ).optional(),
  cash: moneyField('Cash of each cluster at the start of the run. Default 0.').optional(),
  mistakes: probabilityField(
    'Share of payments that come with a wrong ledger entry, which is reversed within 30s. Default 0%.',
  ).optional(),
  people: peopleSchema.optional(),
  tariffs: namedField('Later tariffs, by name.', NAME, tariffSchema).optional(),
  spending: listField(
    'Payments by the operators. Unless listed here, jobs, levy and operations receive their share of the tariff each month.',
    spendingSchema,
  ).optional(),
});
export type Economy = z.output<typeof economySchema>;

export const billsSchema = mapField(
  'Prices for the metric "monthly bill", which extends the load of the run to a month. They do not affect the run.',
  {
    accounts: countField('Number of accounts that share the load equally.', 1, 1_000_000_000),
    fixed: moneyField('Fixed monthly charge per account.'),
    blocks: tariffFields.blocks.unwrap().meta({ description: 'Price tiers by monthly token usage.' }),
    lifeline: countField('Free requests per day. Default 20.', 0, 100_000).optional(),
    prepaid: countField(
      'Tokens per month included in the fixed charge. Default 0.',
      0,
      MOST_TOKENS,
    ).optional(),
  },
);
