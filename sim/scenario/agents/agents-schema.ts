import { z } from 'zod';
import { probabilityField, countField, durationField, rateField, mapField } from '../../../formats/fields.ts';
import { MAX_BUDGET_US, MAX_STEPS } from '../../../core/schema/agent-plan.ts';
import { MAX_PODS_OF_REQUEST } from '../../../core/schema/request-spec.ts';
import { placesField } from '../places/place-fields.ts';
import { modelName, regionsField, trustLevel } from '../base/domain-fields.ts';

/** Schema of the `agents` section (R4-6). */
export const agentsSchema = mapField('A group of users who run agents.', {
  in: placesField('The clusters that each get one such group.'),
  people: countField('Number of people in each cluster.', 0, 1_000_000),
  rate: rateField(
    'Rate at which the group starts agents in each cluster. At most 1000/s.',
    1_000,
    Number.MAX_SAFE_INTEGER,
    'a rate of at most 1000/s',
  ),
  from: durationField("Start of the group's activity. Default 10s.").optional(),
  until: durationField(
    "End of the group's activity. Default: early enough for all agents to finish.",
  ).optional(),
  steps: z
    .array(modelName('A model.'), { error: `a list of 1 to ${MAX_STEPS} models` })
    .min(1, { error: `a list of 1 to ${MAX_STEPS} models` })
    .max(MAX_STEPS, { error: `a list of 1 to ${MAX_STEPS} models` })
    .meta({ description: 'The model of each step. Each step reads the output of the previous one.' }),
  contextTokens: countField('Tokens that each step reads. Default 500.', 0, 1_000_000).optional(),
  generatedTokens: countField('Tokens that each step writes. Default 200.', 0, 1_000_000).optional(),
  tokens: countField(
    'Token budget of each agent. Default: enough for all steps.',
    0,
    Number.MAX_SAFE_INTEGER,
  ).optional(),
  time: durationField(
    'Time budget of each agent. Default 1min.',
    1,
    MAX_BUDGET_US,
    'a time of at most 24h',
  ).optional(),
  minTrust: trustLevel(
    'Minimum trust level of the node that hosts an agent. Default experimental.',
  ).optional(),
  regions: regionsField(
    'Where agents may run: home, anywhere, or a list of regions. Default home.',
  ).optional(),
  stopped: probabilityField('Share of agents that their owner stops while they run. Default 0%.').optional(),
  revoked: probabilityField(
    'Share of agents whose owner revokes consent while they run. Default 0%.',
  ).optional(),
  pods: countField(
    "Number of other users' pods that each step reads, subject to consent. Default 0.",
    0,
    MAX_PODS_OF_REQUEST,
  ).optional(),
  encryptResults: z
    .boolean({ error: 'true or false' })
    .meta({
      description:
        'Whether results are encrypted for the owner. Only such agents may read encrypted pods. Default false.',
    })
    .optional(),
  unasked: probabilityField(
    'Share of agents submitted without consent, which must not start. Default 0%.',
  ).optional(),
});

export type Agents = z.output<typeof agentsSchema>;
