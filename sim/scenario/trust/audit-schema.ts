import { z } from 'zod';
import {
  probabilityField,
  durationField,
  EXACT_NAME,
  mapField,
  NAME,
  textField,
  patternField,
} from '../../../formats/fields.ts';
import { nodesField } from '../places/place-fields.ts';

export const auditSchema = mapField('An audit, which raises community nodes to the verified level.', {
  by: patternField(
    'The auditor. Only clusters that list it under auditors accept the audit.',
    NAME,
    EXACT_NAME,
  ),
  of: nodesField('The target nodes.'),
  promises: probabilityField(
    'The promised availability. Audits below 99.5% are ignored. Default 99.9%.',
  ).optional(),
  discloses: textField(
    "The operator's financial disclosure. Audits with an empty one are ignored. Default: accounts.",
  ).optional(),
  from: durationField('Start of validity. Default 0s.').optional(),
  until: durationField('End of validity. Default: 366 days after the start.').optional(),
});
export type Audits = z.output<typeof auditSchema>;
