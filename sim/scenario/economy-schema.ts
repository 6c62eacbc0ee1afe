import type { z } from 'zod';
import { MAX_BLOCKS, PURPOSES } from '../../core/economy/ledger/documents.ts';
import {
  chanceField,
  choiceField,
  countField,
  durationField,
  flagField,
  listField,
  mapField,
  NAME,
  namedField,
  textField,
} from './fields.ts';
import { moneyField } from './money.ts';
import { operatorsField } from './word-fields.ts';

const MOST_TOKENS = 1_000_000_000;

const tariffFields = {
  fixed: moneyField('A month, whatever is used. Default 3EUR.').optional(),
  lifeline: countField(
    'Requests a day that cost nothing, and are refused last. Default 20.',
    0,
    100_000,
  ).optional(),
  blocks: listField(
    'What a thousand tokens beyond that cost, by how many there were in the month. Default 0.002EUR up to 100000, then 0.004EUR.',
    mapField('A block.', {
      upTo: countField('Up to so many tokens a month; the last block has no end.', 1, MOST_TOKENS).optional(),
      price: moneyField('Of a thousand tokens.'),
    }),
    1,
  )
    .max(MAX_BLOCKS, { error: `at most ${MAX_BLOCKS} blocks` })
    .optional(),
  storage: moneyField(
    'What a thousand MiB-hours of pods cost. Their owners have accounts then, too. Default: pods cost nothing.',
  ).optional(),
  renewal: chanceField('Share of the income that is put aside for new machines. Default 20%.').optional(),
  jobs: chanceField('Share of the income for jobs in the region. Default 30%.').optional(),
  levy: chanceField('Share of the income for other regions. Default 5%.').optional(),
};

const tariffSchema = mapField('A later tariff. What it does not say stays as it is.', {
  from: durationField('When it comes into force.'),
  announced: durationField(
    'When operators sign and announce it. Default: as late as they may, which the parameter tariffNotice says.',
  ).optional(),
  ...tariffFields,
});
export type WrittenTariff = Omit<z.output<typeof tariffSchema>, 'from' | 'announced'>;

const peopleSchema = mapField('What those are like who ask.', {
  accounts: chanceField('How many have an account. Default 100%.').optional(),
  income: moneyField('What they earn a month, on average. Default 2000EUR.').optional(),
  inequality: chanceField(
    'Of incomes, as a Gini coefficient: 0%, all have the same; 100%, one has all. Default 35%.',
  ).optional(),
  spends: chanceField(
    'Share of the income that they spend on this at most; who cannot pay the fixed charge with it owes the rest. Default 2%.',
  ).optional(),
  worth: moneyField(
    'What an answer is worth to somebody with an average income, on average. Who finds it too dear does not ask. Default 0.10EUR.',
  ).optional(),
  late: chanceField('How many pay half a month late. Default 10%.').optional(),
  never: chanceField('How many never pay, although they could. Default 0%.').optional(),
  close: chanceField('How many close their account before the end. Default 0%.').optional(),
});

const spendingSchema = mapField('Money that operators spend.', {
  at: durationField('When.'),
  every: durationField('And again every so long. Default: once.', 1_000_000).optional(),
  for: choiceField('What for. There is nothing by which owners could take money.', PURPOSES),
  amount: moneyField('How much.').optional(),
  share: chanceField(
    'Or which share of what people have paid since the last time; since the beginning, the first time.',
  ).optional(),
  price: moneyField(
    'Or what it costs, as energy does, to answer its people with a thousand tokens: for all since the last time that its own nodes have computed.',
  ).optional(),
  to: textField('Who is paid. Default: what it is for.').optional(),
  import: flagField('Whether the money leaves the region. Default false.').optional(),
  fair: moneyField('What it would cost elsewhere: what is paid beyond that is overpaid.').optional(),
  by: operatorsField('Which operators sign it. Default: all.').optional(),
});
export type WrittenSpending = z.output<typeof spendingSchema>;

export const economySchema = mapField('What people pay in a cluster, and what becomes of it.', {
  ...tariffFields,
  prepaid: countField(
    'Tokens a month that the fixed charge pays for. Default 20000.',
    0,
    MOST_TOKENS,
  ).optional(),
  mistakes: chanceField(
    'Share of payments that an operator also enters with a wrong amount, and reverses within 30s. Default 0%.',
  ).optional(),
  people: peopleSchema.optional(),
  tariffs: namedField('Later tariffs, by name.', NAME, tariffSchema).optional(),
  spending: listField(
    'What operators spend it on. For jobs, the levy and operations they spend each month what the tariff has for it, unless something is said of that here.',
    spendingSchema,
  ).optional(),
});
export type Economy = z.output<typeof economySchema>;
