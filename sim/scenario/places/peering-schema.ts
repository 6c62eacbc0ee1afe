import { z } from 'zod';
import {
  probabilityField,
  countField,
  durationField,
  flagField,
  listField,
  mapField,
  NAME,
  namedField,
} from '../../../formats/fields.ts';
import { moneyField } from '../../../formats/money.ts';
import { pairField } from './place-fields.ts';
import { modelName } from '../base/domain-fields.ts';

export const exportsField = (about: string) =>
  z
    .union([z.literal('all'), listField('Models.', modelName('A model.'))], {
      error: '"all", or a list of models',
    })
    .meta({ description: about });

export const priceField = z
  .union(
    [
      moneyField('The price that both sides charge.'),
      namedField('Prices by serving cluster.', NAME, moneyField('The price that this cluster charges.')),
    ],
    { error: 'an amount with its currency, e.g. 0.002EUR, or a map of clusters and amounts' },
  )
  .meta({
    description: 'Price per thousand tokens that one side computes for the other. Default: free.',
  });

const peeringSchema = mapField('A peering with custom terms.', {
  between: pairField('Two sides.'),
  exports: namedField(
    'The models that each cluster exports to the other side. Default: its own exports.',
    NAME,
    exportsField('Models: all, or a list.'),
  ).optional(),
  from: durationField('Start of the peering. Default 0s.').optional(),
  until: durationField('End time. Default: never.').optional(),
  inFlight: countField(
    'Maximum number of concurrent requests that one side serves for the other. Default: unlimited.',
    1,
    1_000_000,
  ).optional(),
  price: priceField.optional(),
  pays: namedField(
    'How each cluster pays its debts. Default: in full, as soon as both sides have signed the statement.',
    NAME,
    mapField('The payment behaviour of this cluster.', {
      after: durationField('Delay after the end of a billing period. Default 0s.').optional(),
      from: durationField('The cluster pays nothing before this time. Default 0s.').optional(),
      share: probabilityField('Share of the debt that the cluster pays. Default 100%.').optional(),
      corrections: flagField(
        'Whether the creditor enters each payment in parts and at several bridges, and makes mistakes that it reverses. Default false.',
      ).optional(),
      levy: flagField(
        'Whether the other side pays the debt from its solidarity levy, in whole periods while the funds last. Default false.',
      ).optional(),
    }),
  ).optional(),
});
export type WrittenPeering = z.output<typeof peeringSchema>;

export const peeringsSchema = z
  .union(
    [
      z.literal('full-mesh'),
      listField(
        'Peerings.',
        z.union([pairField('Two sides.'), peeringSchema], {
          error: 'a pair, e.g. [france, germany], or a map as { between: [france, germany], until: 1min }',
        }),
      ),
    ],
    { error: '"full-mesh", or a list of pairs as [[france, germany]]' },
  )
  .meta({
    description:
      'The clusters that may send each other requests: full-mesh, or pairs of clusters or regions. Default none.',
  });
