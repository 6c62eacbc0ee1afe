import { MODEL_ORDERS } from '../../core/schema/model-bodies.ts';
import { choiceField, countField, durationField, mapField, REGION, wordField } from './fields.ts';
import { modelName } from './word-fields.ts';

const MAX_VERSIONS = 16;

export const rolloutSchema = mapField('What a publisher or an operator does with a model that moves.', {
  at: durationField('When.'),
  model: modelName('Which model.'),
  version: countField('The version that its publisher releases, or withdraws.', 1, MAX_VERSIONS).optional(),
  withdraw: durationField('Withdrawn: nobody serves the version from so long after.').optional(),
  node: wordField('Whom an order goes to.', REGION, 'a node as france/compute-1').optional(),
  order: choiceField('What its operator tells the node.', MODEL_ORDERS).optional(),
});
