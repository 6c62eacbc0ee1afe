import { PARAMETERS, type ParameterName, type Parameters } from '../../../core/schema/parameters.ts';
import { podNamesOf } from '../../people/pods/pod-names.ts';
import type { OrderKind, ResolvedOrder } from './resolved-orders.ts';
import type { ResolvedScenario } from '../resolved.ts';
import { keyOfParameter } from '../base/parameters-schema.ts';
import { writeExports, writePrice } from '../places/write-peerings.ts';
import { writeNodes, writeNames } from '../places/write-places.ts';
import { writeDuration, writeShare } from '../../../formats/write-quantities.ts';
import { TRUST_LEVELS } from '../base/domain-fields.ts';
import { writePolicy } from '../pods/write-pods.ts';

/** Converts orders and protocol parameters back to scenario syntax. This is the inverse of `resolve-orders.ts`. */

type OrderTargets = Pick<ResolvedScenario, 'nodes' | 'pods'>;
type OfKind<K extends OrderKind> = ResolvedOrder extends infer Order
  ? Order extends { readonly kind: infer Kind }
    ? K extends Kind
      ? Order
      : never
    : never
  : never;
type Write<K extends OrderKind> = (order: OfKind<K>, targets: OrderTargets) => unknown;

export function writeOrder(order: ResolvedOrder, targets: OrderTargets): Record<string, unknown> {
  // TypeScript cannot correlate the kind with the type of the order.
  const write = ORDERS[order.kind] as (order: ResolvedOrder, targets: OrderTargets) => unknown;
  return { at: writeDuration(order.atUs), [order.kind]: write(order, targets) };
}

const toNodes: Write<
  | 'join'
  | 'leave'
  | 'drain'
  | 'supplyDocuments'
  | 'inviteTester'
  | 'inviteMember'
  | 'refuseMember'
  | 'releasePods'
  | 'resetMajority'
> = ({ nodes }, targets) => writeNodes(nodes, targets);
const onModel: Write<'pull' | 'remove' | 'check' | 'update'> = ({ nodes, model }, targets) => ({
  nodes: writeNodes(nodes, targets),
  model,
});
const inClusters = ({ clusters }: { readonly clusters: readonly string[] }): unknown => writeNames(clusters);
const ofPods = ({ pods }: { readonly pods: readonly string[] }, targets: OrderTargets): unknown =>
  writePods(pods, targets);

const ORDERS: { readonly [K in OrderKind]: Write<K> } = {
  join: toNodes,
  leave: toNodes,
  drain: toNodes,
  supplyDocuments: toNodes,
  set: ({ nodes, parameters }, targets) => ({
    nodes: writeNodes(nodes, targets),
    parameters: writeParameters(parameters),
  }),
  inviteTester: toNodes,
  inviteMember: toNodes,
  refuseMember: toNodes,
  verify: ({ nodes, auditor, uptimePpm, forUs }, targets) => ({
    nodes: writeNodes(nodes, targets),
    ...(auditor === null ? {} : { auditor }),
    uptime: writeShare(uptimePpm),
    for: writeDuration(forUs),
  }),
  demote: ({ nodes, level }, targets) => ({ nodes: writeNodes(nodes, targets), to: TRUST_LEVELS[level - 1] }),
  peer: ({ between, exports, untilUs, maxInFlight, price }) => ({
    between: [...between],
    exports: writeExports(between, exports),
    ...(untilUs === null ? {} : { until: writeDuration(untilUs) }),
    ...(maxInFlight === null ? {} : { inFlight: maxInFlight }),
    ...(price === undefined ? {} : { price: writePrice(between, price) }),
  }),
  unpeer: ({ between }) => [...between],
  pull: onModel,
  remove: onModel,
  check: onModel,
  update: onModel,
  release: ({ model, version }) => ({ model, version }),
  recall: ({ model, version, afterUs }) => ({ model, version, after: writeDuration(afterUs) }),
  setPolicy: ({ pods, policy }, targets) => ({ pods: writePods(pods, targets), ...writePolicy(policy) }),
  deletePods: ofPods,
  withdrawConsents: ofPods,
  releasePods: toNodes,
  resetMajority: toNodes,
  takeReceipts: ofPods,
  lockOwners: ofPods,
  erasePods: ofPods,
  sparePods: ofPods,
  changeAccount: ({ cluster, member, action }) => ({ in: cluster, member, action }),
  stopAgents: inClusters,
  revokeAgents: inClusters,
  askAgents: inClusters,
  listClusters: inClusters,
  createApiKey: inClusters,
  revokeApiKeys: inClusters,
};

/** Converts pod numbers such as `p3` to full names such as `france/pod-3`. */
function writePods(numbers: readonly string[], { pods }: OrderTargets): string | string[] {
  const names = podNamesOf(pods ?? []);
  return writeNames(numbers.map((number) => names[Number(number.slice(1)) - 1]?.name ?? number));
}

export function writeParameters(parameters: Partial<Parameters>): Record<string, unknown> {
  return Object.fromEntries(
    (Object.entries(parameters) as [ParameterName, number][]).map(([name, value]) => {
      const { unit } = PARAMETERS[name];
      const text = unit === 'us' ? writeDuration(value) : unit === 'ppm' ? writeShare(value) : value;
      return [keyOfParameter(name), text];
    }),
  );
}
