import fc from 'fast-check';
import { findPolicyError, type DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import type { OrderKind, ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { drawSettings } from '../base/parameters.ts';
import { momentOf, MS_US, type FaultTargets } from '../base/fault-targets.ts';

/** One order, or an order together with the order that reverses it. */
type Episode = readonly ResolvedOrder[];
/** The generator of one kind of order. It returns null if the scenario has no possible target. */
type DrawOrder = (scenario: ResolvedScenario, targets: FaultTargets) => fc.Arbitrary<Episode> | null;

const MAX_LATER_MS = 30_000;

/** Changes the settings of some nodes. In half of the cases, a later order restores the scenario's values. */
const set: DrawOrder = (scenario, targets) =>
  fc.tuple(momentOf(targets), someOf(targets.nodes, 3), fc.nat()).map(([atUs, nodes, seed]) => {
    const parameters = drawSettings(seed);
    const order: ResolvedOrder = { kind: 'set', atUs, nodes: nodes.map(({ name }) => name), parameters };
    if (seed % 2 === 0) return [order];
    const before = Object.entries(scenario.parameters).filter(([name]) => name in parameters);
    const backUs = Math.min(atUs + (seed % MAX_LATER_MS) * MS_US, targets.untilUs);
    return [order, { ...order, atUs: backUs, parameters: Object.fromEntries(before) }];
  });

function someOf<T>(items: readonly T[], most: number): fc.Arbitrary<T[]> {
  return fc.shuffledSubarray([...items], { minLength: 1, maxLength: Math.min(most, items.length) });
}

/** Samples the time of an order, and the time of its reversal or null. */
function timesOf(
  targets: FaultTargets,
  isAlwaysBack = false,
): fc.Arbitrary<{ atUs: number; backUs: number | null }> {
  return fc
    .tuple(momentOf(targets), fc.integer({ min: 0, max: MAX_LATER_MS }), fc.nat(3))
    .map(([atUs, laterMs, word]) => ({
      atUs,
      backUs: word > 0 || isAlwaysBack ? Math.min(atUs + laterMs * MS_US, targets.untilUs) : null,
    }));
}

/** A node that leaves always rejoins. Only the scenario itself removes nodes permanently. */
const leave: DrawOrder = (_, targets) =>
  fc.tuple(timesOf(targets, true), fc.constantFrom(...targets.nodes)).map(([{ atUs, backUs }, { name }]) => [
    { kind: 'leave', atUs, nodes: [name] },
    { kind: 'join', atUs: backUs!, nodes: [name] },
  ]);

const join: DrawOrder = (_, targets) =>
  fc
    .tuple(momentOf(targets), someOf(targets.nodes.filter(isThere), 3))
    .map(([atUs, nodes]) => [{ kind: 'join', atUs, nodes: nodes.map(({ name }) => name) }]);

function isThere({ joinsUs, isAdmitted }: ResolvedNode): boolean {
  return joinsUs === undefined && isAdmitted !== false;
}

/** Returns all ordered pairs of clusters that have bridges. */
function pairsOf({ clusters, nodes }: ResolvedScenario): (readonly [string, string])[] {
  const eligible = clusters
    .map(({ name }) => name)
    .filter((name) => nodes.some(({ cluster, types }) => cluster === name && types.includes('bridge')));
  return eligible.flatMap((left) =>
    eligible.filter((right) => right !== left).map((right) => [left, right] as const),
  );
}

function peerOf(scenario: ResolvedScenario, { untilUs: latestUs }: FaultTargets) {
  const models = scenario.models.map(({ name }) => name);
  const exports = fc.oneof(fc.constant(['*']), fc.subarray(models));
  const untilUs = fc.option(fc.nat(latestUs), { freq: 1 });
  return fc.record({
    exports: fc.tuple(exports, exports),
    untilUs,
    maxInFlight: fc.option(fc.integer({ min: 1, max: 5 })),
  });
}

const peer: DrawOrder = (scenario, targets) => {
  const pairs = pairsOf(scenario);
  if (pairs.length === 0) return null;
  return fc
    .tuple(momentOf(targets), fc.constantFrom(...pairs), peerOf(scenario, targets))
    .map(([atUs, between, terms]) => [{ kind: 'peer', atUs, between, ...terms }]);
};

/** Revokes a peering, and may sign a new one later. */
const unpeer: DrawOrder = (scenario, targets) => {
  const pairs = pairsOf(scenario).filter(([left, right]) =>
    scenario.peerings.some(({ between }) => between.includes(left) && between.includes(right)),
  );
  if (pairs.length === 0) return null;
  return fc
    .tuple(timesOf(targets), fc.constantFrom(...pairs), peerOf(scenario, targets))
    .map(([{ atUs, backUs }, between, terms]) => {
      const withdrawal: ResolvedOrder = { kind: 'unpeer', atUs, between };
      return backUs === null ? [withdrawal] : [withdrawal, { kind: 'peer', atUs: backUs, between, ...terms }];
    });
};

/** Returns each pair of a distributed model and a node that holds or follows it. */
function followersOf({ models, nodes }: ResolvedScenario): { node: string; model: string }[] {
  return models.flatMap(({ name, moves }) =>
    moves === undefined
      ? []
      : nodes
          .filter(({ wantedModels = [] }) => wantedModels.includes(name))
          .map((node) => ({ node: node.name, model: name })),
  );
}

const onModel =
  (kind: 'pull' | 'check' | 'update'): DrawOrder =>
  (scenario, targets) => {
    const followers = followersOf(scenario);
    if (followers.length === 0) return null;
    // Sometimes the order goes to a node that cannot have the model.
    const anybody = targets.nodes.map(({ name }) => ({ node: name, model: followers[0].model }));
    const order = fc.oneof(
      { weight: 3, arbitrary: fc.constantFrom(...followers) },
      { weight: 1, arbitrary: fc.constantFrom(...anybody) },
    );
    return fc
      .tuple(momentOf(targets), order)
      .map(([atUs, { node, model }]) => [{ kind, atUs, nodes: [node], model }]);
  };

const remove: DrawOrder = (scenario, targets) => {
  const followers = followersOf(scenario);
  if (followers.length === 0) return null;
  return fc
    .tuple(timesOf(targets), fc.constantFrom(...followers))
    .map(([{ atUs, backUs }, { node, model }]) => {
      const order = { nodes: [node], model };
      const removal: ResolvedOrder = { kind: 'remove', atUs, ...order };
      return backUs === null ? [removal] : [removal, { kind: 'pull', atUs: backUs, ...order }];
    });
};

function versionsOf({ models }: ResolvedScenario): { model: string; version: number }[] {
  return models.flatMap(({ name, moves }) =>
    (moves?.versions ?? []).map((_, i) => ({ model: name, version: i + 1 })),
  );
}

const release: DrawOrder = (scenario, targets) => {
  const versions = versionsOf(scenario);
  if (versions.length === 0) return null;
  return fc
    .tuple(momentOf(targets), fc.constantFrom(...versions))
    .map(([atUs, version]) => [{ kind: 'release', atUs, ...version }]);
};

const recall: DrawOrder = (scenario, targets) => {
  const versions = versionsOf(scenario);
  if (versions.length === 0) return null;
  return fc
    .tuple(momentOf(targets), fc.constantFrom(...versions), fc.nat(20_000))
    .map(([atUs, version, afterMs]) => [{ kind: 'recall', atUs, ...version, afterUs: afterMs * MS_US }]);
};

export function podsOf({ pods = [] }: ResolvedScenario): { name: string; cluster: string; home: string }[] {
  const groups = pods.flatMap(
    (group) => Array(group.people * group.each).fill(group) as (typeof pods)[number][],
  );
  return groups.map(({ cluster, homeRegion }, i) => ({ name: `p${i + 1}`, cluster, home: homeRegion }));
}

/** Samples policies that the pod hosts can satisfy. A policy may forbid a region that already holds replicas. */
function policiesFor(
  { nodes }: ResolvedScenario,
  cluster: string,
  home: string,
): fc.Arbitrary<DataLocationPolicy> {
  const hosts = nodes.filter((node) => node.cluster === cluster && node.podStorage !== null);
  const regions = [...new Set([...hosts.map(({ region }) => region), home])];
  const wide = home.split('/')[0];
  return fc
    .record({
      allowedRegions: fc.oneof(fc.constant<string[]>([wide]), fc.subarray(regions)),
      requiredRegion: fc.option(fc.constantFrom(...regions), { freq: 1 }),
      crossBorderAllowed: fc.boolean(),
      encryptionRequired: fc.nat(3).map((word) => word === 0),
      retention: fc.record({
        maxDays: fc.option(fc.integer({ min: 1, max: 100 }), { freq: 1 }),
        legalHold: fc.nat(3).map((word) => word === 0),
      }),
    })
    .filter((policy) => findPolicyError(home, policy) === null);
}

const setPolicy: DrawOrder = (scenario, targets) => {
  const pods = podsOf(scenario);
  if (pods.length === 0) return null;
  return fc
    .constantFrom(...pods)
    .chain(({ name, cluster, home }) =>
      fc.tuple(
        momentOf(targets),
        fc.constant([name]),
        policiesFor(scenario, cluster, home),
        fc.nat(1),
        fc.nat(MAX_LATER_MS),
      ),
    )
    .map(([atUs, named, policy, word, laterMs]) => {
      const order: ResolvedOrder = { kind: 'setPolicy', atUs, pods: named, policy };
      if (!policy.retention.legalHold || word === 0) return [order];
      // Try to delete the pod, which the legal hold must prevent.
      const laterUs = Math.min(atUs + laterMs * MS_US, targets.untilUs);
      return [order, { kind: 'deletePods', atUs: laterUs, pods: named }];
    });
};

const onPods =
  (kind: 'deletePods' | 'takeReceipts', most: number): DrawOrder =>
  (scenario, targets) => {
    const pods = podsOf(scenario).map(({ name }) => name);
    if (pods.length === 0) return null;
    return fc
      .tuple(momentOf(targets), someOf(pods, most))
      .map(([atUs, named]) => [{ kind, atUs, pods: named }]);
  };

/** A second withdrawal also covers the consents that were granted after the first. */
const withdrawConsents: DrawOrder = (scenario, targets) => {
  const pods = podsOf(scenario).map(({ name }) => name);
  if (pods.length === 0) return null;
  return fc.tuple(timesOf(targets), someOf(pods, 5)).map(([{ atUs, backUs }, named]) => {
    const order: ResolvedOrder = { kind: 'withdrawConsents', atUs, pods: named };
    return backUs === null ? [order] : [order, { ...order, atUs: backUs }];
  });
};

const inClusters =
  (
    kind: 'stopAgents' | 'revokeAgents' | 'askAgents' | 'listClusters',
    isFit: (scenario: ResolvedScenario, cluster: string) => boolean,
  ): DrawOrder =>
  (scenario, targets) => {
    const fit = scenario.clusters.map(({ name }) => name).filter((name) => isFit(scenario, name));
    if (fit.length === 0) return null;
    return fc.tuple(momentOf(targets), someOf(fit, 2)).map(([atUs, clusters]) => [{ kind, atUs, clusters }]);
  };

const hasAgents = ({ agents = [] }: ResolvedScenario, name: string): boolean =>
  agents.some(({ cluster }) => cluster === name);
const hasGateway = ({ nodes }: ResolvedScenario, name: string): boolean =>
  nodes.some(({ cluster, types }) => cluster === name && types.includes('gateway'));

/** Creates an API key, and usually revokes it later. */
const createApiKey: DrawOrder = (scenario, targets) => {
  const fit = scenario.clusters.map(({ name }) => name).filter((name) => hasGateway(scenario, name));
  if (fit.length === 0) return null;
  return fc.tuple(timesOf(targets), someOf(fit, 2)).map(([{ atUs, backUs }, clusters]) => {
    const order: ResolvedOrder = { kind: 'createApiKey', atUs, clusters };
    return backUs === null ? [order] : [order, { kind: 'revokeApiKeys', atUs: backUs, clusters }];
  });
};

const ORDER_GENERATORS: Readonly<Record<OrderKind, DrawOrder>> = {
  join,
  leave,
  set,
  peer,
  unpeer,
  remove,
  release,
  recall,
  setPolicy,
  withdrawConsents,
  pull: onModel('pull'),
  check: onModel('check'),
  update: onModel('update'),
  deletePods: onPods('deletePods', 2),
  // This order is only useful after a long absence, so long-absences.ts generates it.
  releasePods: () => null,
  // Operators give this order by themselves in the recovery phase.
  resetMajority: () => null,
  // demotions.ts generates this order.
  demote: () => null,
  // audits.ts and vouchers.ts generate these orders.
  verify: () => null,
  inviteMember: () => null,
  refuseMember: () => null,
  // sanctions.ts generates these three orders.
  lockOwners: () => null,
  erasePods: () => null,
  sparePods: () => null,
  // account-changes.ts generates this order.
  changeAccount: () => null,
  // testers.ts generates this order.
  inviteTester: () => null,
  // maintenance.ts generates these two orders.
  drain: () => null,
  supplyDocuments: () => null,
  takeReceipts: onPods('takeReceipts', 5),
  stopAgents: inClusters('stopAgents', hasAgents),
  revokeAgents: inClusters('revokeAgents', hasAgents),
  askAgents: inClusters('askAgents', hasAgents),
  listClusters: inClusters('listClusters', hasGateway),
  createApiKey,
  // A revocation needs a key, so `createApiKey` generates it.
  revokeApiKeys: () => null,
};

/** Relative frequencies of the orders that involve many steps on many nodes. The default is 1. */
const WEIGHTS: Readonly<Partial<Record<OrderKind, number>>> = {
  leave: 4,
  setPolicy: 2,
  deletePods: 2,
  peer: 2,
  release: 2,
  createApiKey: 2,
};

/** Repeats one order in five, at once or within two seconds. */
function repeated(episode: fc.Arbitrary<Episode>): fc.Arbitrary<Episode> {
  return fc
    .tuple(episode, fc.nat(4), fc.nat(2_000))
    .map(([orders, word, soonMs]) =>
      word === 0
        ? [...orders, { ...orders[0], atUs: orders[0].atUs + (soonMs % 2) * soonMs * MS_US }]
        : orders,
    );
}

/** Samples a run's orders, sorted by time. In a quarter of the cases they all start together, so that they conflict. */
export function ordersOver(
  scenario: ResolvedScenario,
  targets: FaultTargets,
  { orders: most = 0 }: ResolvedSwarm,
  omitted: readonly OrderKind[] = [],
): fc.Arbitrary<ResolvedOrder[]> {
  const drawn = (Object.entries(ORDER_GENERATORS) as [OrderKind, DrawOrder][]).flatMap(([kind, draw]) => {
    const arbitrary = omitted.includes(kind) ? null : draw(scenario, targets);
    return arbitrary === null ? [] : [{ weight: WEIGHTS[kind] ?? 1, arbitrary }];
  });
  if (drawn.length === 0 || most === 0) return fc.constant([]);
  return fc
    .tuple(
      fc.array(repeated(fc.oneof(...drawn)), { maxLength: most, size: 'max' }),
      fc.nat(3),
      momentOf(targets),
    )
    .map(([episodes, word, atUs]) => {
      const whole: ResolvedOrder[] = [];
      for (const episode of episodes) {
        // Never separate an order from its reversal, or a node could stay away permanently.
        if (whole.length + episode.length > most) break;
        const laterUs = word === 0 ? atUs - episode[0].atUs : 0;
        whole.push(
          ...episode.map((order) => ({ ...order, atUs: Math.min(order.atUs + laterUs, targets.untilUs) })),
        );
      }
      return whole.toSorted((left, right) => left.atUs - right.atUs);
    });
}
