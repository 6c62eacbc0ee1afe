import type { z } from 'zod';
import { choiceField, countField, durationField, mapField, sizeField } from '../../../formats/fields.ts';
import { nodesField } from './place-fields.ts';

const MOST_COST_US = 1_000_000;
const BOUNDS = 'a time of at most 1s';

export const costsField = mapField(
  'Overheads in addition to the cost of protocol steps, at 100% speed. Default none.',
  {
    message: durationField(
      'CPU time to send or receive a message between nodes, including signatures and framing.',
      0,
      MOST_COST_US,
      BOUNDS,
    ).optional(),
    request: durationField(
      "CPU time to receive a client's HTTP request and send the response.",
      0,
      MOST_COST_US,
      BOUNDS,
    ).optional(),
    framing: sizeField(
      'Bytes added to each message between nodes for the key, signature and framing.',
      0,
      1_000_000,
      'a size of at most 1MB',
    ).optional(),
  },
);

export const computerSchema = mapField('A computer whose cores are shared by several nodes.', {
  nodes: nodesField('The nodes that run on the computer.'),
  cores: countField('Number of CPU cores.', 1, 1_024),
  models: choiceField(
    "Whether models run on the shared cores (cpu) or on each node's own accelerator (gpu). Default cpu.",
    ['cpu', 'gpu'],
  ).optional(),
});
export type Computer = z.output<typeof computerSchema>;
