import type { z } from 'zod';
import { extensionUseField } from '../base/extension-use.ts';
import {
  probabilityField,
  choiceField,
  durationField,
  flagField,
  listField,
  mapField,
  namedField,
  numberField,
  shareField,
  signedShareField,
} from '../../../formats/fields.ts';
import { moneyField } from '../../../formats/money.ts';
import { economySchema } from '../economy/economy-schema.ts';
import type { ResolvedTrigger } from './resolved-aggregate.ts';

export const fidelityField = choiceField(
  'message (default): simulates every message. aggregate: steps through months, for studies of years.',
  ['message', 'aggregate'],
);

const observersField = (about: string) =>
  listField(about, extensionUseField('A name, or a map of name and parameters.')).optional();

const groupSchema = mapField("The values of one group. Omitted ones are the cluster's.", {
  income: moneyField('Mean monthly income of the people whose income no table gives.').optional(),
  inequality: probabilityField(
    'Gini coefficient of those incomes. Default 0% if `income` is given.',
  ).optional(),
  spends: probabilityField('Maximum share of income that a person spends.').optional(),
  worth: moneyField("Mean value of an answer to a person with the group's average income.").optional(),
  never: probabilityField('Share of people who never pay.').optional(),
  close: probabilityField('Share of people who close their account during the run.').optional(),
  use: extensionUseField('How the group responds to prices.').optional(),
  churn: extensionUseField('When its people leave and return.').optional(),
});
export type WrittenGroup = z.output<typeof groupSchema>;

const todayField = <Key extends 'fixed' | 'blocks' | 'lifeline' | 'prepaid'>(key: Key, description: string) =>
  economySchema.shape[key].meta({ description }) as (typeof economySchema.shape)[Key];

export const aggregateSchema = mapField('The behaviours and assumptions of aggregate mode.', {
  use: extensionUseField('How subscribers respond to prices. Default willingness-to-pay.').optional(),
  churn: extensionUseField('When subscribers leave and return. Default dissatisfaction.').optional(),
  investment: extensionUseField('When clusters buy nodes. Needs `hardware`. Default headroom.').optional(),
  opinion: extensionUseField(
    "How a cluster's outcomes change its operators' votes. Default retrospective.",
  ).optional(),
  divestment: extensionUseField(
    'When clusters sell nodes, e.g. cover-deficit. Needs `hardware`. Default none.',
  ).optional(),
  insolvency: extensionUseField('When debt closes a cluster, e.g. credit-limit. Default none.').optional(),
  exit: extensionUseField(
    'When clusters leave the federation, e.g. net-contribution. Default none.',
  ).optional(),
  interest: probabilityField("Yearly interest on a cluster's negative cash. Default 0%.").optional(),
  mandate: choiceField(
    'free (default): council members vote by their own opinion. cluster, region: they follow the majority of its operators.',
    ['free', 'cluster', 'region'],
  ).optional(),
  metrics: observersField('Parameters of the aggregate metrics that extensions define.'),
  invariants: observersField('Parameters of the aggregate invariants that extensions define.'),
  growth: signedShareField(
    "Yearly growth of each person's demand, negative for a decline. Default 0%.",
    -990_000,
    1_000_000,
    'a share between -99% and 100%',
  ).optional(),
  spread: probabilityField('Gini coefficient of demand within a group of users. Default 0%.').optional(),
  baseline: choiceField(
    "free (default): the rate of `users` is their demand at a price of 0. today: it is their use at today's prices, and they stay while nothing changes. Tables of members always use today.",
    ['free', 'today'],
  ).optional(),
  today: mapField(
    "The prices at which today's use was observed. Default: each cluster's first tariff, before any override.",
    {
      fixed: todayField('fixed', 'Fixed monthly charge per account.'),
      blocks: todayField('blocks', 'Price tiers by monthly token usage.'),
      lifeline: todayField('lifeline', 'Free requests per day.'),
      prepaid: todayField('prepaid', 'Tokens per month included in the fixed charge.'),
    },
  ).optional(),
  groups: namedField(
    'The incomes, budgets and behaviours of groups, by their name in `users`, `traces` or a table of members.',
    /./,
    groupSchema,
  ).optional(),
  hardware: mapField('The costs of compute nodes. Default: they are free, and clusters buy none.', {
    price: moneyField('The price of a new node.'),
    upkeep: moneyField('The monthly cost of each compute node. Default 0.').optional(),
    resale: moneyField('The proceeds of a sold node. Default 0.').optional(),
    delivery: durationField('The time from an order until the node works. Default 0s.').optional(),
  }).optional(),
});
export type WrittenAggregate = z.output<typeof aggregateSchema>;

export const ruleField = extensionUseField(
  'Aggregate mode: the voting rule for yes/no proposals. Default majority.',
);

/** The keys of `governance.people` that only aggregate mode has. */
export const aggregatePeopleFields = {
  weight: numberField(
    'Aggregate mode: the number of votes of each operator, rounded to three decimals. Default 1.',
    0.001,
    10_000,
  ).optional(),
  stake: numberField(
    'Aggregate mode: multiplies the gains and losses of each operator, i.e. the intensity of its preferences. Default 1.',
    0,
    1_000,
  ).optional(),
};

const triggerSchema = mapField(
  'Aggregate mode: delays the proposal until the previous month meets all these conditions.',
  {
    answeredBelow: probabilityField('The share of requests answered was lower than this.').optional(),
    churnAbove: probabilityField('The share of subscribers who left was higher than this.').optional(),
    coveredBelow: shareField('Receipts were less than this share of spending.').optional(),
    coveredAbove: shareField('Receipts were more than this share of spending.').optional(),
  },
);

/** The keys of a proposal that only aggregate mode has. */
export const aggregateProposalFields = {
  every: durationField(
    'Aggregate mode: repeats the proposal at this interval, and at most once a month.',
    1_000_000,
  ).optional(),
  when: triggerSchema.optional(),
  leave: flagField('Aggregate mode, cluster only: leaves the federation permanently.').optional(),
  prices: shareField(
    'Aggregate mode: adopts the latest tariff with all prices multiplied by this share, e.g. 110%.',
    0,
    10_000_000,
    'a share of at most 1000%',
  ).optional(),
};

export function readTrigger(written: z.output<typeof triggerSchema>): ResolvedTrigger {
  return Object.fromEntries(Object.entries(written).map(([key, ppm]) => [`${key}Ppm`, ppm]));
}
