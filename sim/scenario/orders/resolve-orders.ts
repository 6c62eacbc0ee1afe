import { findPolicyError } from '../../../core/schema/location-policy.ts';
import { podNamesOf } from '../../people/pods/pod-names.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import { countMembers, type People } from './member-count.ts';
import { ORDER_KINDS, type WrittenOrder } from './order-schema.ts';
import { readParameters } from '../base/parameters-schema.ts';
import { checkTimers } from '../base/timer-limits.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import { exportsOf, priceOf } from '../places/resolve-peerings.ts';
import { inWrittenOrder, sourcePathOfName, resolvePlaces, resolveSides } from '../places/resolve-places.ts';
import { policyOf } from '../pods/resolve-pods.ts';
import type { ResolvedNode } from '../resolved.ts';
import type { OrderKind, ResolvedOrder } from './resolved-orders.ts';
import type { ResolvedPods } from '../pods/resolved-pods.ts';
import type { Model } from '../schema.ts';
import type { Item, SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';
import { trustOf } from '../places/resolve-nodes.ts';
import { explain } from '../../../core/wording/reason.ts';

interface OrderContext extends ResolveContext, People {
  readonly models: SectionEntries<Model>;
  readonly pods: readonly ResolvedPods[];
}

type Effect = ResolvedOrder extends infer Order
  ? Order extends unknown
    ? Omit<Order, 'atUs'>
    : never
  : never;
type Resolve = {
  readonly [K in OrderKind]: (
    written: NonNullable<WrittenOrder[K]>,
    place: SourcePath,
    stage: OrderContext,
    kind: K,
  ) => readonly Effect[];
};

export function resolveOrders(items: readonly Item<WrittenOrder>[], stage: OrderContext): ResolvedOrder[] {
  return items.flatMap((item) => resolveOrder(item, stage)).sort((left, right) => left.atUs - right.atUs);
}

function resolveOrder({ place, value }: Item<WrittenOrder>, stage: OrderContext): ResolvedOrder[] {
  if (value === null) return [];
  const { problems, durationUs } = stage;
  if (value.at >= durationUs)
    problems.add(
      place.at('at'),
      'this time is not before the end of the run',
      `a time before ${formatDuration(durationUs)}`,
    );
  const kinds = ORDER_KINDS.filter((kind) => value[kind] !== undefined);
  if (kinds.length !== 1) {
    const found =
      kinds.length === 0
        ? 'this order has no command'
        : `this order has several commands: ${kinds.join(' and ')}`;
    problems.add(place, found, `exactly one of ${ORDER_KINDS.join(', ')}`);
    return [];
  }
  const [kind] = kinds;
  // TypeScript cannot correlate the kind with the type of its value.
  const resolve = RESOLVE[kind] as (
    written: unknown,
    place: SourcePath,
    stage: OrderContext,
    kind: string,
  ) => readonly Effect[];
  const effects = resolve(value[kind], place.at(kind), stage, kind);
  return effects.map((effect) => ({ ...effect, atUs: value.at }) as ResolvedOrder);
}

function toGateways(
  words: readonly string[],
  place: SourcePath,
  stage: OrderContext,
  kind: 'inviteMember' | 'refuseMember',
): Effect[] {
  const nodes = resolveNodeNames(words, place, stage);
  for (const { name, types } of [...stage.nodes.values()].flatMap((own) => own ?? []))
    if (nodes.includes(name) && !types.includes('gateway'))
      stage.problems.add(place, `${name} is not a gateway`, 'only gateways');
  return [{ kind, nodes }];
}

const toNodes = (
  words: readonly string[],
  place: SourcePath,
  stage: OrderContext,
  kind: 'join' | 'leave' | 'drain' | 'supplyDocuments' | 'inviteTester' | 'releasePods' | 'resetMajority',
): Effect[] => [{ kind, nodes: resolveNodeNames(words, place, stage) }];

const onModel = (
  { nodes, model }: NonNullable<WrittenOrder['pull']>,
  place: SourcePath,
  stage: OrderContext,
  kind: 'pull' | 'remove' | 'check' | 'update',
): Effect[] => {
  checkModel(model, 1, place, stage);
  return [{ kind, nodes: resolveNodeNames(nodes, place.at('nodes'), stage), model }];
};

const inClusters = (
  words: readonly string[],
  place: SourcePath,
  { clusters, problems }: OrderContext,
  kind: 'stopAgents' | 'revokeAgents' | 'askAgents' | 'listClusters' | 'createApiKey' | 'revokeApiKeys',
): Effect[] => [{ kind, clusters: inWrittenOrder(resolvePlaces(words, place, clusters, problems), words) }];

const ofPods = (
  words: readonly string[],
  place: SourcePath,
  stage: OrderContext,
  kind: 'deletePods' | 'withdrawConsents' | 'takeReceipts' | 'lockOwners' | 'erasePods' | 'sparePods',
): Effect[] => {
  return [{ kind, pods: findPods(words, place, stage).map(({ number }) => `p${number}`) }];
};

const RESOLVE: Resolve = {
  join: toNodes,
  leave: toNodes,
  drain: toNodes,
  supplyDocuments: toNodes,
  set: ({ nodes, parameters: written }, place, stage) => {
    const parameters = readParameters(written);
    checkTimers(parameters, place.at('parameters'), stage);
    return [{ kind: 'set', nodes: resolveNodeNames(nodes, place.at('nodes'), stage), parameters }];
  },
  inviteTester: toNodes,
  inviteMember: toGateways,
  refuseMember: toGateways,
  verify: ({ nodes, auditor, uptime = 999_000, for: forUs }, place, stage) => {
    const terms = { nodes: resolveNodeNames(nodes, place.at('nodes'), stage), uptimePpm: uptime, forUs };
    const signers = auditor === undefined ? [null] : resolveNodeNames(auditor, place.at('auditor'), stage);
    return signers.map((signer) => ({ kind: 'verify', ...terms, auditor: signer }));
  },
  demote: ({ nodes, to }, place, stage) => [
    { kind: 'demote', nodes: resolveNodeNames(nodes, place.at('nodes'), stage), level: trustOf(to) },
  ],
  peer: ({ between, exports, until = null, inFlight = null, price }, place, stage) => {
    const isOfBoth = exports === 'all' || Array.isArray(exports);
    const [ofBoth, ofEach] = isOfBoth ? [exports, undefined] : [undefined, exports];
    for (const name of Object.keys(ofEach ?? {}))
      if (!stage.clusters.has(name))
        stage.problems.addUnknown(place.at('exports', name), 'cluster', name, stage.clusters.keys(), true);
    return pairsOf(between, place.at('between'), stage).map((pair) => {
      const own = (name: string): readonly string[] =>
        exportsOf(ofEach?.[name] ?? ofBoth ?? stage.clusters.get(name)?.value?.exports);
      return {
        kind: 'peer',
        between: pair,
        exports: [own(pair[0]), own(pair[1])],
        untilUs: until,
        maxInFlight: inFlight,
        ...(price === undefined ? {} : { price: priceOf(price, pair) }),
      };
    });
  },
  unpeer: (between, place, stage) =>
    pairsOf(between, place, stage).map((pair) => ({ kind: 'unpeer', between: pair })),
  pull: onModel,
  remove: onModel,
  check: onModel,
  update: onModel,
  release: ({ model, version }, place, stage) => {
    checkModel(model, version, place, stage);
    return [{ kind: 'release', model, version }];
  },
  recall: ({ model, version, after = 10_000_000 }, place, stage) => {
    checkModel(model, version, place, stage);
    return [{ kind: 'recall', model, version, afterUs: after }];
  },
  setPolicy: ({ pods, ...written }, place, stage) => {
    const policy = policyOf(written);
    const found = findPods(pods, place.at('pods'), stage);
    for (const { homeRegion } of found) {
      const error = findPolicyError(homeRegion, policy);
      if (error !== null)
        stage.problems.add(place, explain(error), 'a policy that allows at least one region');
    }
    return [{ kind: 'setPolicy', pods: found.map(({ number }) => `p${number}`), policy }];
  },
  deletePods: ofPods,
  withdrawConsents: ofPods,
  releasePods: toNodes,
  resetMajority: toNodes,
  takeReceipts: ofPods,
  lockOwners: ofPods,
  erasePods: ofPods,
  sparePods: ofPods,
  changeAccount: ({ in: words, member, action }, place, stage) =>
    resolvePlaces(words, place.at('in'), stage.clusters, stage.problems).map((cluster) => {
      const count = countMembers(stage, cluster);
      const members = `${cluster} has ${count} ${count === 1 ? 'member' : 'members'}`;
      if (member > count)
        stage.problems.add(place.at('member'), members, 'the number of one of its users or owners');
      else if (count === 1 && (action === 'transfer' || action === 'replace'))
        stage.problems.add(place.at('action'), members, 'a second member, to get the credit');
      return { kind: 'changeAccount', cluster, member, action };
    }),
  stopAgents: inClusters,
  revokeAgents: inClusters,
  askAgents: inClusters,
  listClusters: inClusters,
  createApiKey: inClusters,
  revokeApiKeys: inClusters,
};

/** Pairs each cluster of the first side with each of the second, and checks that all have a bridge. */
function pairsOf(
  sides: readonly (readonly string[])[],
  place: SourcePath,
  stage: OrderContext,
): [string, string][] {
  const { clusters, nodes, problems } = stage;
  const [lefts, rights] = resolveSides(sides, [place.at(0), place.at(1)], clusters, problems);
  const pairs = lefts.flatMap((left) =>
    rights.filter((right) => left !== right).map((right): [string, string] => [left, right]),
  );
  const hasBridge = (name: string): boolean => {
    const own = nodes.get(name) ?? null;
    return own === null || own.some(({ types }: ResolvedNode) => types.includes('bridge'));
  };
  const lacking = pairs.flat().find((name) => !hasBridge(name));
  if (lacking !== undefined) problems.add(place, `${lacking} has no bridge`, 'clusters with bridges');
  return pairs;
}

function checkModel(
  model: string,
  version: number,
  place: SourcePath,
  { models, problems }: OrderContext,
): void {
  const known = models.get(model);
  if (known === undefined) problems.addUnknown(place.at('model'), 'model', model, models.keys());
  else if (known.value !== null && known.value.size === undefined)
    problems.add(
      place.at('model'),
      `${model} has no size, so it cannot be distributed`,
      'a model with a size',
    );
  const count = known?.value?.versions?.length ?? 1;
  if (version > count)
    problems.add(place.at('version'), `${model} has no version ${version}`, `one of its ${count} versions`);
}

/** Resolves pod names (`france/pod-3` or `p3`) to their number in the scenario and their home region. */
function findPods(
  words: readonly string[],
  place: SourcePath,
  { pods, problems }: OrderContext,
): { readonly number: number; readonly homeRegion: string }[] {
  const all = podNamesOf(pods);
  return words.flatMap((word, i) => {
    const number = Number(/\d+$/.exec(word)![0]);
    const found = all.at(number - 1);
    if (found !== undefined && (word === `p${number}` || word === found.name))
      return { number, homeRegion: found.homeRegion };
    if (!problems.areNamesKnown) return [];
    const expected = found === undefined ? `one of ${all.length} pods` : found.name;
    problems.add(sourcePathOfName(place, words, i), `there is no pod ${word}`, expected);
    return [];
  });
}
