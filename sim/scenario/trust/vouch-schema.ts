import { z } from 'zod';
import { choiceField, durationField, flagField, mapField } from '../../../formats/fields.ts';
import { nodesField } from '../places/place-fields.ts';

export const vouchSchema = mapField('Vouches from each node in `by` for each node in `for`.', {
  by: nodesField('The vouching nodes. They must be attested at community level or higher.'),
  for: nodesField('The nodes that are vouched for.'),
  as: choiceField('The trust level that is vouched for.', ['peer', 'community']),
  from: durationField('Time at which the vouch is issued. Default 0s.').optional(),
  until: durationField('Expiry time. Default: never.').optional(),
  withdrawn: durationField('Time at which the vouch is withdrawn. Default: never.').optional(),
  submitted: flagField(
    'Whether an operator sends the vouch to the running node, which may refuse it. Default false: it is configured in advance.',
  ).optional(),
});
export type Vouches = z.output<typeof vouchSchema>;
