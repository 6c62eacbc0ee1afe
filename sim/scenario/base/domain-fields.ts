import { z } from 'zod';
import { PARAMETERS } from '../../../core/schema/parameters.ts';
import {
  NAME,
  EXACT_NAME,
  probabilityField,
  choiceField,
  countField,
  durationField,
  listField,
  MODEL,
  patternField,
  regionPath,
} from '../../../formats/fields.ts';
import { expandOperators, OPERATOR_RANGE } from './ranges.ts';
import { objectiveSchema } from './serving-schema.ts';
import { extensionUseField } from './extension-use.ts';

/** Schema fields for trust levels, regions, models, requests and operators, which several sections share. */

export const TRUST_LEVELS = ['experimental', 'peer', 'community', 'verified'] as const;
export type TrustLevel = (typeof TRUST_LEVELS)[number];
const EXACT_MODEL = 'the name of a model, e.g. lifeos/sense-maker-v1';

export const trustLevel = (about: string) => choiceField(about, TRUST_LEVELS);
export const modelName = (about: string) => patternField(about, MODEL, EXACT_MODEL);

/** The regions in which a request may be computed. */
export const regionsField = (about: string) =>
  z
    .union(
      [
        z.enum(['home', 'anywhere']),
        listField('Regions.', regionPath('A region or a prefix of a region path.'), 1),
      ],
      { error: 'home, anywhere, or a list of regions' },
    )
    .meta({ description: about });

/** The keys that `users` and `traces` have in common. */
export const requestFields = () => ({
  name: patternField(
    'The name under which these requests get their own metrics. Entries may share a name.',
    NAME,
    EXACT_NAME,
  ).optional(),
  objective: objectiveSchema
    .meta({ description: "The latency objective of these requests. It replaces the scenario's." })
    .optional(),
  deadline: durationField(
    'The request deadline, up to parameters.maxDeadline. Requests that read pods get at most 60s. Default 30s.',
    1,
    PARAMETERS.maxDeadlineUs.most,
    'a time of at most 1h',
  ).optional(),
  streamed: probabilityField('The share of requests that ask for a streamed answer. Default 0%.').optional(),
  retry: extensionUseField(
    'The policy for repeating failed requests: never (default), or one from an extension.',
  ).optional(),
});

export const operatorField = (about: string) => countField(about, 1, MAX_VOTERS);
export const EXPECTED_OPERATORS =
  'the number of an operator, counted from 1, a range such as 1..12, or a list of them';
export function operatorsField(about: string) {
  const each = z
    .union(
      [
        operatorField('An operator.'),
        patternField('A range of operators.', OPERATOR_RANGE, EXPECTED_OPERATORS),
      ],
      { error: EXPECTED_OPERATORS },
    )
    .meta({ description: 'An operator number, or a range such as 1..12.' });
  return z
    .union([each, listField('A list of values.', each, 1)], { error: EXPECTED_OPERATORS })
    .transform((found) => [found].flat().flatMap((word) => expandOperators(word)!))
    .meta({ description: about });
}

export const MAX_VOTERS = 1_000;
