import { z } from 'zod';
import {
  probabilityField,
  countField,
  durationField,
  flagField,
  rateField,
  listField,
  mapField,
  sizeField,
  regionPath,
} from '../../../formats/fields.ts';
import { placesField } from '../places/place-fields.ts';

/** The fields of a data location policy (R6.1-1). */
export const policyFields = {
  allowed: listField(
    'Regions that may hold the data if crossing is true.',
    regionPath('A region.'),
  ).optional(),
  required: regionPath('Region that must hold the primary and one durable replica.').optional(),
  crossing: flagField('Whether the data may leave the home region. Default false.').optional(),
  sealed: flagField('Whether the contents must be encrypted. Default false.').optional(),
  maxDays: countField(
    'Retention period in days, after which the pod is deleted. Default: unlimited.',
    1,
    365_000,
  ).optional(),
  legalHold: flagField('Whether a legal hold blocks deletion. Default false.').optional(),
};
const policySchema = mapField('A data location policy (R6.1-1).', policyFields);

const consentSchema = mapField(
  'How owners respond to requests to use a pod (R6.2-4). They authorise all remaining requests.',
  {
    clarified: probabilityField(
      'Share of requests for which the owner first asks for clarification. Default 0%.',
    ).optional(),
    rejected: probabilityField('Share of requests that the owner rejects. Default 0%.').optional(),
    modified: probabilityField(
      'Share of requests for which the owner demands a change. Default 0%.',
    ).optional(),
    deferred: probabilityField(
      'Share of requests that the owner decides a few seconds later. Default 0%.',
    ).optional(),
    standing: probabilityField('Share of requests covered by a standing consent. Default 0%.').optional(),
    delegated: probabilityField(
      "Share of requests that the owner's delegate authorises. Default 0%.",
    ).optional(),
    emergency: probabilityField(
      'Share of requests that a delegate authorises as an emergency, for at most an hour. Default 0%.',
    ).optional(),
    withdrawn: probabilityField('Share of authorisations that the owner withdraws. Default 0%.').optional(),
    vetoed: probabilityField(
      'Share of authorised requests that the owner vetoes individually. Default 0%.',
    ).optional(),
    within: durationField('Maximum delay before a withdrawal or veto. Default 20s.').optional(),
    uses: countField('Maximum number of uses per authorisation. Default: as requested.', 1, 1_000).optional(),
    lasts: durationField('Lifetime of an authorisation. Default: as requested.').optional(),
  },
);

export const podsSchema = mapField('A group of users who store pods in their cluster.', {
  in: placesField('The clusters that each get one such group.'),
  people: countField('Number of people in each cluster.', 0, 100_000),
  each: countField('Number of pods per person. Default 1.', 0, 1_000).optional(),
  size: sizeField('Size of each pod. Default 1MB.', 1).optional(),
  chunk: sizeField(
    'Size of the chunks in which larger pods are transferred. Default 4MiB, or 1/257 of the pod if that is more.',
    1,
  ).optional(),
  abandoned: probabilityField(
    'Share of uploads in several chunks that their owners abandon midway. Default 0%.',
  ).optional(),
  rate: rateField(
    'Rate of pod operations of the group in each cluster. At most 1000/s.',
    1_000,
    Number.MAX_SAFE_INTEGER,
    'a rate of at most 1000/s',
  ),
  from: durationField("Start of the group's activity. Default 10s.").optional(),
  until: durationField(
    "End of the group's activity. Default: one minute before the end of the run.",
  ).optional(),
  home: regionPath('The home region of the pods. Default: that of the cluster.').optional(),
  policy: policySchema.optional(),
  policies: listField('The policies that owners switch to, in order.', policySchema).optional(),
  reads: probabilityField(
    'Share of operations that are reads by the owner. Default 40%. Operations not covered by any share are writes.',
  ).optional(),
  deletes: probabilityField('Share of operations that delete a pod. Default 0%.').optional(),
  changes: probabilityField('Share of operations that switch to the next policy. Default 0%.').optional(),
  visits: probabilityField(
    'Share of operations that are reads by another user with consent. Default 0%.',
  ).optional(),
  consent: consentSchema.optional(),
  clockAhead: durationField("Clock skew of one of the owner's two signing devices. Default 0s.").optional(),
  secondDevice: probabilityField(
    "Share of the owners' reads and writes from a second device, which knows only the versions that it read or wrote. Default 0%.",
  ).optional(),
  again: probabilityField(
    'Share of writes immediately followed by another, e.g. with autosave. Above 0%, visitors with limited uses also read until refused. Default 0%.',
  ).optional(),
  meanwhile: probabilityField(
    'Share of visits that coincide with a write by the owner. Default 0%.',
  ).optional(),
  age: durationField(
    'Age of the pods at the start of the run, which counts towards maxDays. Default 0s.',
  ).optional(),
  intrusions: probabilityField(
    'Share of operations that are read attempts by another user without consent. Default 0%.',
  ).optional(),
});

export type Pods = z.output<typeof podsSchema>;
export type PodPolicyWritten = z.output<typeof policySchema>;
