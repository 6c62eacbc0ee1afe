/** The schema of the `users` section. */
import type { z } from 'zod';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import {
  countField,
  durationField,
  EXACT_NAME,
  listField,
  mapField,
  NAME,
  patternField,
  probabilityField,
  rateField,
  textField,
} from '../../formats/fields.ts';
import { modelName, regionsField, requestFields, trustLevel } from './base/domain-fields.ts';
import { extensionUseField } from './base/extension-use.ts';
import { placesField } from './places/place-fields.ts';

const askSchema = mapField('One kind of request.', {
  model: modelName('The requested model.'),
  weight: countField('Relative frequency of this kind of request. Default 1.', 0, 1_000_000).optional(),
  minTrust: trustLevel(
    'Minimum trust level of any node that sees the prompt. Default experimental.',
  ).optional(),
  regions: regionsField(
    "Where the request may be computed: home (the cluster's region), anywhere, or a list of regions. Default home.",
  ).optional(),
  pods: countField(
    "Number of other users' pods that the model reads, subject to consent. Default 0.",
    0,
    4,
  ).optional(),
});

/** Minimum mean time between requests to one cluster. A higher rate is probably a typo. */
const LEAST_GAP_US = 10;

export const usersSchema = mapField('A group of users who send inference requests.', {
  in: placesField('The clusters that each get one such group.'),
  gateway: textField(
    'The gateway that these users try first, e.g. france/gateway-1. Default: they are spread over all gateways.',
  ).optional(),
  people: countField('Number of people in each cluster.', 0, 1_000_000),
  rate: rateField(
    'Request rate of the whole group in each cluster. At most 100000/s.',
    LEAST_GAP_US,
    Number.MAX_SAFE_INTEGER,
    'a rate of at most 100000/s',
  ).optional(),
  flood: probabilityField(
    "The share of the rate that the group's first person sends. The rest is spread over all its people. Default 0%.",
  ).optional(),
  think: durationField(
    'Instead of a rate: each person waits for their answer, and then for this long on average, before asking again.',
  ).optional(),
  from: durationField(
    'Time of the first requests. Default 10s, which lets nodes discover each other.',
  ).optional(),
  until: durationField(
    'Time of the last requests. Default: early enough for all requests to finish.',
  ).optional(),
  demand: patternField('The distributions of request gaps and request lengths.', NAME, EXACT_NAME),
  demandModel: extensionUseField(
    'A demand model from an extension, which changes the gaps between requests and their sizes.',
  ).optional(),
  ...requestFields(),
  cancelled: probabilityField(
    'The share of requests that the user cancels if they have not ended by then. Default 0%.',
  ).optional(),
  cancelWithin: durationField(
    'A user cancels at a uniformly random time within this long after asking. Default 5s.',
    1,
    MAX_STREAM_US,
    'a time of at most 10min',
  ).optional(),
  invalid: probabilityField(
    'The share of requests whose prompt the model rejects as too long. Default 0%.',
  ).optional(),
  maxTokens: countField(
    'The limit that requests set on their answers. Default 0, which means none.',
    0,
    1_048_576,
  ).optional(),
  conversations: probabilityField(
    "The share of requests that continue their user's conversation, and so prefer the node that served its last turn. Default 0%, or 100% with turns.",
  ).optional(),
  turns: countField(
    'Turns in each conversation. A prompt then also contains the earlier prompts and answers. Default: prompts do not grow.',
    1,
    1_000,
  ).optional(),
  asks: listField('The mix of requests.', askSchema, 1),
});

export type Users = z.output<typeof usersSchema>;
