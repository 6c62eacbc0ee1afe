/** The schema of the `members` section. */
import { z } from 'zod';
import {
  choiceField,
  countField,
  durationField,
  EXACT_NAME,
  mapField,
  MODEL,
  NAME,
  namedField,
  patternField,
} from '../../../formats/fields.ts';
import { modelName, regionsField, requestFields, trustLevel } from '../base/domain-fields.ts';
import { columnField, columnsField, csvFields, dataNameField } from '../data/data-schema.ts';

export const membersSchema = mapField(
  "Aggregate mode: a table with a row per member, which gives the member's use at today's prices.",
  {
    ...csvFields,
    columns: columnsField({
      requests: columnField('the answered requests in the period'),
      contextTokens: columnField('the total tokens of their prompts'),
      generatedTokens: columnField('the total tokens of their answers'),
      tokens: columnField('the sum of both, if they are not given separately'),
      lifelineRequests: columnField("the requests that today's lifeline made free"),
      lifelineTokens: columnField('the tokens of those requests'),
      extraPrepaidTokens: columnField("the member's prepaid tokens a month beyond economy.prepaid"),
      income: columnField('the income'),
      group: columnField('the name of the group'),
      cluster: columnField("the member's cluster"),
      id: columnField('an id, which is only checked for duplicates'),
    }),
    period: durationField(
      'The time that the columns of use cover. Default: one billing month.',
      1,
    ).optional(),
    incomePer: choiceField(
      "The time that incomes cover. Default: as the column's name says, or else month.",
      ['month', 'year'],
    ).optional(),
    name: dataNameField('The group of the rows that name none.').optional(),
    in: patternField(
      'The cluster of the rows that name none. Default: the only cluster with a gateway.',
      NAME,
      EXACT_NAME,
    ).optional(),
    model: z
      .union(
        [
          modelName('A model.'),
          namedField('Weights by model.', MODEL, countField('A relative frequency.', 1, 1_000_000_000)),
        ],
        { error: 'a model, or a map of models and their relative frequencies' },
      )
      .meta({
        description:
          'The requested model, or a map of models and their relative frequencies. Default: the only model on the nodes.',
      })
      .optional(),
    demand: patternField('The sizes of requests, if the table has no tokens.', NAME, EXACT_NAME).optional(),
    from: durationField('The time at which these members join. Default 0s.').optional(),
    until: durationField('The time at which they all leave. Default: never.').optional(),
    minTrust: trustLevel(
      'Minimum trust level of any node that sees a prompt. Default experimental.',
    ).optional(),
    regions: regionsField(
      'Where requests may be computed: home, anywhere, or a list of regions. Default home.',
    ).optional(),
    deadline: requestFields().deadline,
  },
);
export type WrittenMembers = z.output<typeof membersSchema>;
