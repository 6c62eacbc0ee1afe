import { dataNameField, sitePair } from '../data/data-schema.ts';
import { z } from 'zod';
import {
  bandwidthField,
  probabilityField,
  durationField,
  flagField,
  listField,
  mapField,
  numberField,
  oneOf,
  quantilesField,
  sizeField,
} from '../../../formats/fields.ts';
import { FAULTABLE_MESSAGES } from './faultable-messages.ts';
import { placesField } from '../places/place-fields.ts';

const affectedMessage = z
  .enum(FAULTABLE_MESSAGES, {
    error: ({ input }) =>
      typeof input === 'string' && input.startsWith('HEARTBEAT')
        ? 'another type: dropping only heartbeats would make live nodes look dead. A cut without "only" drops them too'
        : oneOf(FAULTABLE_MESSAGES),
  })
  .meta({ description: 'A message type or an operation.' });

const EXACT_SIDE = 'clusters, regions or nodes, e.g. [eu, japan/helper-1]';
const sideField = (about: string) => placesField(about, undefined, EXACT_SIDE);
const everywhere = (about: string) =>
  z
    .union([z.literal('all'), placesField(about)], { error: '"all", or clusters and regions' })
    .meta({ description: about });

const onLinks = {
  between: listField('Selects the links between two sides, in both directions.', sideField('A side.'), 2)
    .max(2, { error: 'a list of two sides' })
    .optional(),
  from: sideField('The sending side of a one-way fault.').optional(),
  to: sideField('The receiving side of a one-way fault.').optional(),
  within: placesField('Selects the links inside each of these clusters.').optional(),
  isolate: sideField('Selects the links between this side and all other clusters.').optional(),
  apart: z
    .union([z.literal('regions'), listField('Sides.', sideField('A side.'), 2)], {
      error: '"regions", or a list of sides',
    })
    .meta({
      description:
        'Separates each side from every other side. With regions, the sides are the top-level regions.',
    })
    .optional(),
  halves: everywhere('Separates the first half of these clusters from the second.').optional(),
  ring: everywhere('Lets each of these clusters receive from a different majority of them.').optional(),
  pairs: mapField('Selects exactly these links, as one fault. The sides keep their order and may overlap.', {
    sides: listField(
      'Pairs of a sending and a receiving side.',
      mapField('A pair of sides.', {
        from: sideField('The sending side.'),
        to: sideField('The receiving side.'),
      }),
      1,
    ),
    bothWays: flagField('Also selects the opposite direction. Default false.').optional(),
  }).optional(),
  bridge: placesField('Clusters that belong to no side and stay connected to all sides.').optional(),
  only: listField(
    'Limits the fault to these message types or operations, e.g. [REQUEST, ANNOUNCE/manifest].',
    affectedMessage,
    1,
  ).optional(),
};

const MOST_US = 3_600_000_000;
const MOST_TEXT = 'a time from 1us to 1h';
const moreTime = (about: string) => durationField(about, 1, MOST_US, MOST_TEXT);
const chance = probabilityField('Probability per envelope or job.');

export const linkFaultFields = {
  cut: mapField('A network partition, which drops all envelopes.', onLinks).optional(),
  hold: mapField('Buffers all envelopes and delivers them when the fault ends.', onLinks).optional(),
  loss: mapField('Drops random envelopes.', { ...onLinks, chance }).optional(),
  duplicate: mapField('Delivers random envelopes twice.', { ...onLinks, chance }).optional(),
  delay: mapField('Adds latency.', {
    ...onLinks,
    by: z
      .union(
        [
          moreTime('The added latency.'),
          quantilesField(
            'Quantiles of the added latency.',
            durationField('A latency.', 0, MOST_US, 'a time of at most 1h'),
            'a list',
          ),
        ],
        {
          error:
            'a time with its unit, e.g. 250ms, or a list of them at evenly spaced quantiles, from 0 to 1',
        },
      )
      .meta({
        description: 'The added latency, or evenly spaced quantiles that are sampled for each envelope.',
      }),
  }).optional(),
  slow: mapField('Multiplies the latency.', {
    ...onLinks,
    factor: numberField('The latency multiplier.', 1, 1_000),
  }).optional(),
  reorder: mapField('Delays random envelopes, so that later ones overtake them.', {
    ...onLinks,
    chance: probabilityField('Probability that an envelope is delayed. Default 100%.').optional(),
    by: moreTime('Maximum of the uniformly random delay.'),
  }).optional(),
  bandwidth: mapField('Limits the shared bandwidth in each direction between two clusters.', {
    ...onLinks,
    limit: bandwidthField('The bandwidth limit.', 125, Number.MAX_SAFE_INTEGER, 'at least 1kb/s'),
    queue: sizeField('Size of the queue. Envelopes that do not fit are dropped. Default 1MB.', 0).optional(),
  }).optional(),
  cutLink: z
    .union([dataNameField('A site.'), sitePair('A link.'), listField('Links.', sitePair('A link.'), 1)], {
      error: 'the two sites of a link, e.g. [Paris, London], a list of links, or one site',
    })
    .transform((found) =>
      typeof found === 'string'
        ? [[found]]
        : typeof found[0] === 'string'
          ? [found as string[]]
          : (found as string[][]),
    )
    .meta({
      description:
        'Cuts a link of the topology, several links, or all links of one site. Traffic is rerouted if a path remains.',
    })
    .optional(),
  heal: z.literal('all', { error: '"all"' }).meta({ description: 'Ends all link faults.' }).optional(),
};

export type WrittenLinkFault = NonNullable<z.output<typeof linkFaultFields.cut>>;
