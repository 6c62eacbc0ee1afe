import {
  REGION,
  probabilityField,
  choiceField,
  durationField,
  flagField,
  mapField,
  patternField,
} from '../../../formats/fields.ts';
import { nodesField } from '../places/place-fields.ts';
import { MALICIOUS_ROLES } from './resolved-adversaries.ts';

export const adversarySchema = mapField('Byzantine nodes and their behaviour.', {
  node: nodesField('The Byzantine nodes. Each acts independently.'),
  as: choiceField('The adversary role.', MALICIOUS_ROLES),
  from: durationField('Start time. Default 0s.').optional(),
  until: durationField('End time. Default: never.').optional(),
  share: probabilityField('Share of its opportunities on which the node misbehaves. Default 50%.').optional(),
  region: patternField(
    'The region that a region-liar or region-lying-host claims to be in.',
    REGION,
    'a region, e.g. eu/fr',
  ).optional(),
  exempt: flagField(
    'Excuses the effects of this attack that the protocol cannot prevent. Default false.',
  ).optional(),
});
