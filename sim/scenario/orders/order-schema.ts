import { z } from 'zod';
import {
  choiceField,
  countField,
  durationField,
  listField,
  mapField,
  NAME,
  namedField,
  patternField,
  shareField,
} from '../../../formats/fields.ts';
import { priceField } from '../places/peering-schema.ts';
import { nodesField, pairField, placesField } from '../places/place-fields.ts';
import { parametersSchema } from '../base/parameters-schema.ts';
import { policyFields } from '../pods/pods-schema.ts';
import { ACCOUNT_ACTIONS } from './resolved-orders.ts';
import { modelName, trustLevel } from '../base/domain-fields.ts';

const EXACT_PODS = "a pod, e.g. france/pod-3 or p3 for the scenario's third pod, or a list of pods";
const podsField = (about: string) =>
  placesField(about, patternField('A pod.', /^([a-z0-9-]+\/pod-|p)[1-9]\d{0,6}$/, EXACT_PODS), EXACT_PODS);

const onModel = (about: string) =>
  mapField(about, {
    nodes: nodesField('The target nodes.'),
    model: modelName('The name of the model.'),
  }).optional();
const exported = z.union([z.literal('all'), listField('Models.', modelName('A model.'))], {
  error: '"all", or a list of models',
});
const version = countField('The version number.', 1, 16);

const orderFields = {
  join: nodesField('Orders the nodes to join their cluster. Members ignore it.').optional(),
  leave: nodesField('Orders the nodes to leave their cluster.').optional(),
  drain: nodesField('The nodes refuse new requests until they restart, as before a shutdown.').optional(),
  supplyDocuments: nodesField('Owners give the nodes their current signed documents.').optional(),
  set: mapField('Overrides protocol parameters on the nodes.', {
    nodes: nodesField('The target nodes.'),
    parameters: parametersSchema,
  }).optional(),
  inviteTester: nodesField(
    'An operator invites a conformance tester, which tries to act as a member at these nodes for 20s.',
  ).optional(),
  demote: mapField('An operator limits the trust level of the nodes, as `watershed trust` does.', {
    nodes: nodesField('The target nodes.'),
    to: trustLevel('The highest level that they may have. `verified` lifts the limit.'),
  }).optional(),
  verify: mapField('An auditor audits the nodes, or an operator attests community nodes as verified.', {
    nodes: nodesField('The target nodes.'),
    auditor: nodesField(
      'The nodes whose keys sign the audit. Default: an operator attests without one.',
    ).optional(),
    uptime: shareField('The uptime pledge of the audit. Default 99.9%.').optional(),
    for: durationField('The lifetime. 0s withdraws an earlier audit.'),
  }).optional(),
  inviteMember: nodesField(
    'An operator signs a voucher for each of these gateways, which several new keys then try to redeem.',
  ).optional(),
  refuseMember: nodesField(
    'Like `inviteMember`, but the operator also withdraws the voucher or closes the accounts of the keys.',
  ).optional(),
  peer: mapField('Creates a peering between two clusters, or replaces its terms.', {
    between: pairField('Two sides.'),
    exports: z
      .union([exported, namedField('The models that each cluster exports to the other.', NAME, exported)], {
        error: '"all", a list of models, or either by cluster',
      })
      .meta({
        description:
          "The exported models, for both sides or by cluster. Default: each cluster's own exports.",
      })
      .optional(),
    until: durationField('End time. Default: never.').optional(),
    inFlight: countField(
      'Maximum number of concurrent requests that one side serves for the other. Default: unlimited.',
      1,
      1_000_000,
    ).optional(),
    price: priceField
      .meta({
        description:
          'New price per thousand tokens that one side computes for the other. Default: unchanged.',
      })
      .optional(),
  }).optional(),
  unpeer: pairField('The first side withdraws its peering with the second.').optional(),
  pull: onModel('Orders the nodes to download the model.'),
  remove: onModel('Orders the nodes to remove the model.'),
  check: onModel('Asks the nodes which version they have.'),
  update: onModel('Orders the nodes to try the newest version themselves.'),
  release: mapField('The publisher points the stable channel at a version, which may be an older one.', {
    model: modelName('The name of the model.'),
    version,
  }).optional(),
  recall: mapField('The publisher withdraws a version.', {
    model: modelName('The name of the model.'),
    version,
    after: durationField('Delay after which nodes must stop serving the version. Default 10s.').optional(),
  }).optional(),
  setPolicy: mapField('Owners change the location policy of their pods.', {
    pods: podsField('The target pods.'),
    ...policyFields,
  }).optional(),
  deletePods: podsField('Owners delete these pods.').optional(),
  withdrawConsents: podsField('Owners withdraw all consents for these pods.').optional(),
  releasePods: nodesField(
    'Operators release the quarantine of these pod hosts, and confirm their clocks.',
  ).optional(),
  resetMajority: nodesField(
    'Operators order these nodes to continue without the hosts that a majority lacks.',
  ).optional(),
  takeReceipts: podsField('Owners collect the access receipts of these pods.').optional(),
  lockOwners: podsField('Operators lock the accounts of the owners of these pods for 8s.').optional(),
  erasePods: podsField(
    'Operators erase these pods, after a notice period that is shortened to 8s.',
  ).optional(),
  sparePods: podsField(
    'Operators try to erase these pods under a void notice and with too few signatures.',
  ).optional(),
  changeAccount: mapField(
    "Changes a member's account. The member then tries each of its roles and API keys again.",
    {
      in: placesField('The clusters that each get one such change.'),
      member: countField(
        "The member's number. A cluster's users come first, then the owners of agents and of pods.",
        1,
        1_000_000,
      ),
      action: choiceField(
        '`createKey`: the member creates an API key. `dropKey` and `revokeKey`: the member or the operators revoke its latest key. `lock` and `close`: they lock or close the account for 8s. `refund`: the member pays 3 units in advance and gets 2 back. `reverseRefund`: that refund is reversed after 8s. `transfer`: the 2 units go to the next member. `replace`: the same, and the account is closed permanently. `refundTwice`: the member pays 3 units, and two drafts each refund them, at different nodes. After an earlier refund or transfer, it acts as `refund`.',
        ACCOUNT_ACTIONS,
      ),
    },
  ).optional(),
  stopAgents: placesField('Owners stop all their agents in these clusters.').optional(),
  revokeAgents: placesField('Owners revoke the consent for all their agents in these clusters.').optional(),
  askAgents: placesField(
    'Owners in these clusters query the status and first result of their agents.',
  ).optional(),
  createApiKey: placesField('An operator of each of these clusters creates an API key.').optional(),
  revokeApiKeys: placesField('The operators of these clusters revoke their own API keys.').optional(),
  listClusters: placesField(
    'A client asks each of these clusters which clusters it has discovered.',
  ).optional(),
};
type Kind = keyof typeof orderFields;
export const ORDER_KINDS = Object.keys(orderFields) as [Kind, ...Kind[]];

export const orderSchema = mapField('A timed command from an operator, publisher or owner.', {
  at: durationField('Time since the start of the run.'),
  ...orderFields,
});

export type WrittenOrder = z.output<typeof orderSchema>;
