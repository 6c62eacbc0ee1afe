import type { z } from 'zod';
import { flagField, mapField, namedField, numberField, probabilityField } from '../../../formats/fields.ts';
import { moneyField } from '../../../formats/money.ts';

const voterFields = {
  turnout: probabilityField('Probability that a voter attends a meeting. Default 100%.').optional(),
  minStake: moneyField(
    'Voters cast no ballot if they gain or lose less than this per person and month. Default 0.',
  ).optional(),
  proxies: probabilityField(
    'Share of absent members who delegate to a voter of the same group and quintiles of use and income. Default 0%.',
  ).optional(),
  represented: flagField(
    "Whether one representative votes for each group of users, by its members' mean gain. Default false.",
  ).optional(),
  weight: numberField(
    'Votes of each voter, rounded to three decimals. Default 1, or for a representative the number of its members.',
    0.001,
    10_000,
  ).optional(),
};

const groupSchema = mapField('The voters of one group of users.', voterFields);
export type WrittenVoters = z.output<typeof groupSchema>;

export const assemblySchema = mapField(
  "Aggregate mode: a cluster's subscribers decide its tariffs instead of the operators, each by their own gain or loss.",
  {
    ...voterFields,
    groups: namedField('Overrides for named groups of users.', /./, groupSchema).optional(),
    sharesRevenue: flagField(
      "Whether members count an equal share of the change in the cluster's charges as their own gain or loss. Default false.",
    ).optional(),
    limitsRises: flagField(
      'Whether the protocol limits price rises (tariffRise) and forbids a smaller lifeline. Default true.',
    ).optional(),
    enabled: flagField('If false, the operators decide tariffs. Default true.').optional(),
  },
);
export type WrittenAssembly = z.output<typeof assemblySchema>;
