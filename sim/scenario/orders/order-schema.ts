import { z } from 'zod';
import { countField, durationField, listField, mapField, NAME, namedField, wordField } from '../fields.ts';
import { priceField } from '../places/peering-schema.ts';
import { nodesField, pairField, placesField } from '../places/place-fields.ts';
import { parametersSchema } from '../parameters-schema.ts';
import { policyFields } from '../pods/pods-schema.ts';
import { modelName } from '../word-fields.ts';

const EXACT_PODS = 'a pod as france/pod-3, the third of the scenario, or p3 for short, or a list of them';
const podsField = (about: string) =>
  placesField(about, wordField('A pod.', /^([a-z0-9-]+\/pod-|p)[1-9]\d{0,6}$/, EXACT_PODS), EXACT_PODS);

const onModel = (about: string) =>
  mapField(about, { nodes: nodesField('Which nodes.'), model: modelName('Which model.') }).optional();
const exported = z.union([z.literal('all'), listField('Models.', modelName('A model.'))], {
  error: '"all", or a list of models',
});
const version = countField('Which version.', 1, 16);

const orderFields = {
  join: nodesField('Their operators tell these to join their cluster; twice does nothing.').optional(),
  leave: nodesField('Their operators tell these to leave their cluster.').optional(),
  set: mapField(
    'Operators tell nodes other numbers of the protocol, which hold on top of those of the scenario.',
    {
      nodes: nodesField('Which nodes.'),
      parameters: parametersSchema,
    },
  ).optional(),
  peer: mapField('Operators of two clusters sign new terms of their peering, or its first.', {
    between: pairField('Two sides.'),
    exports: z
      .union([exported, namedField('What each of them exports to the other.', NAME, exported)], {
        error: '"all", a list of models, or either by cluster',
      })
      .meta({
        description: 'What both export to each other, or what each does. Default: what they export to all.',
      })
      .optional(),
    until: durationField('When it ends. Default: never.').optional(),
    inFlight: countField(
      'Requests of one side that the other works on at once. Default: as many as come.',
      1,
      1_000_000,
    ).optional(),
    price: priceField
      .meta({
        description:
          'What a thousand tokens cost from then on that one side computes for the other. Default: as before.',
      })
      .optional(),
  }).optional(),
  unpeer: pairField('The first side withdraws its peering with the second.').optional(),
  pull: onModel('These are to have the model.'),
  remove: onModel('These are to remove the model.'),
  check: onModel('These say which version they have.'),
  update: onModel('These are to try the newest version themselves.'),
  release: mapField('The publisher points at a version, an older one perhaps, or the same again.', {
    model: modelName('Which model.'),
    version,
  }).optional(),
  recall: mapField('The publisher withdraws a version.', {
    model: modelName('Which model.'),
    version,
    after: durationField('Nobody serves it from so long after. Default 10s.').optional(),
  }).optional(),
  setPolicy: mapField('Owners set another policy.', {
    pods: podsField('Of which pods.'),
    ...policyFields,
  }).optional(),
  deletePods: podsField('Owners delete these pods.').optional(),
  withdrawConsents: podsField(
    'Owners take back at once whatever they have authorised of these pods.',
  ).optional(),
  releasePods: nodesField(
    'Operators release the quarantine of these pod hosts, and confirm their clocks.',
  ).optional(),
  takeReceipts: podsField('Owners take over the receipts of all uses of these pods.').optional(),
  stopAgents: placesField('All agents there are stopped by their owners.').optional(),
  revokeAgents: placesField('All consents to agents there are withdrawn by their owners.').optional(),
  askAgents: placesField(
    'Owners ask what their agents there are doing, and for their first step.',
  ).optional(),
  listClusters: placesField('Somebody asks there which clusters are known.').optional(),
};
type Kind = keyof typeof orderFields;
export const ORDER_KINDS = Object.keys(orderFields) as [Kind, ...Kind[]];

export const orderSchema = mapField('What somebody orders, and when.', {
  at: durationField('When.'),
  ...orderFields,
});

export type WrittenOrder = z.output<typeof orderSchema>;
