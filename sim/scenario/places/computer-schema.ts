import type { z } from 'zod';
import { choiceField, countField, durationField, mapField, sizeField } from '../fields.ts';
import { nodesField } from './place-fields.ts';

const MOST_COST_US = 1_000_000;
const BOUNDS = 'a time of at most 1s';

export const costsField = mapField(
  'What messages and requests cost it besides its steps, at a speed of 100%. Default nothing.',
  {
    message: durationField(
      'To send a message to another node, or to take one in: signing, checking, framing.',
      0,
      MOST_COST_US,
      BOUNDS,
    ).optional(),
    request: durationField(
      'To take in what a user says, and to answer: HTTP.',
      0,
      MOST_COST_US,
      BOUNDS,
    ).optional(),
    framing: sizeField(
      'What each message to another node has besides its own bytes: key, signature, frames.',
      0,
      1_000_000,
      'a size of at most 1MB',
    ).optional(),
  },
);

export const computerSchema = mapField(
  'A computer on which several nodes run: they take turns on its cores.',
  {
    nodes: nodesField('Who runs on it.'),
    cores: countField('How many cores it has.', 1, 1_024),
    models: choiceField(
      'Where models run: on these cores, too (cpu), or on accelerators of the nodes’ own (gpu). Default cpu.',
      ['cpu', 'gpu'],
    ).optional(),
  },
);
export type Computer = z.output<typeof computerSchema>;
