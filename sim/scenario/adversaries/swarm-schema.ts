import { z } from 'zod';
import { FAULT_KINDS } from '../faults/fault-schema.ts';
import { choiceField, countField, durationField, listField, mapField } from '../../../formats/fields.ts';

/** Beyond these limits, too little of the federation would still work to test anything. */
const MOST_FAULTS = 100;
const MOST_ADVERSARIES = 32;
const MOST_ORDERS = 100;

export const swarmSchema = mapField(
  'Random faults, generated from the seed in addition to the scripted ones. Each run disables about half of the kinds.',
  {
    kinds: z
      .union(
        [
          z.literal('all'),
          listField('A list of fault kinds.', choiceField('A kind of fault.', FAULT_KINDS), 1),
        ],
        {
          error: '"all", or a list of kinds of fault, e.g. [cut, crash]',
        },
      )
      .meta({ description: 'The fault kinds to choose from: all, or a list. Default all.' })
      .optional(),
    most: countField('Maximum number of faults. Default 10.', 0, MOST_FAULTS).optional(),
    from: durationField(
      'Earliest start of a fault. Default: 10% into the run, or 0s if nodes start settled.',
    ).optional(),
    until: durationField('Latest end of a fault. Default: 60% into the run.').optional(),
    malice: countField('Maximum number of Byzantine nodes. Default 1.', 0, MOST_ADVERSARIES).optional(),
    orders: countField('Maximum number of orders. Default 8.', 0, MOST_ORDERS).optional(),
  },
);

export type Swarm = z.output<typeof swarmSchema>;
