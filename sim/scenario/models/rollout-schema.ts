import { MODEL_ORDERS } from '../../../core/schema/model-bodies.ts';
import {
  choiceField,
  countField,
  durationField,
  mapField,
  REGION,
  patternField,
} from '../../../formats/fields.ts';
import { modelName } from '../base/domain-fields.ts';

const MAX_VERSIONS = 16;

export const rolloutSchema = mapField('A release, withdrawal or operator order for a distributed model.', {
  at: durationField('Time since the start of the run.'),
  model: modelName('The name of the model.'),
  version: countField('The version that the publisher releases or withdraws.', 1, MAX_VERSIONS).optional(),
  withdraw: durationField('Withdraws the version. Nodes must stop serving it after this delay.').optional(),
  node: patternField('The node that receives the order.', REGION, 'a node, e.g. france/compute-1').optional(),
  order: choiceField("The operator's order to the node.", MODEL_ORDERS).optional(),
});
