/**
 * Decides for each model whether an ordinary member's request would be routed. It sends no request, and instead calls
 * the predicates that the core applies at each hop. A full queue does not count, because it clears by itself.
 */
import { findUpstreamError } from '../../core/inference/upstreams.ts';
import { approvedPinnedModels } from '../../core/models/approval.ts';
import { stableVersionOf } from '../../core/models/model-state.ts';
import { memoryOf } from '../../core/models/registry.ts';
import { isApproved, isWithdrawn } from '../../core/models/rollout.ts';
import { NO_LOAD } from '../../core/directory/index-node.ts';
import { findRejection } from '../../core/requests/decide.ts';
import { applyDecisions } from '../../core/requests/stages.ts';
import * as outcomes from '../../core/schema/outcomes.ts';
import { isRegionAllowed } from '../../core/schema/regions.ts';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { forwardingOperation, isPermitted } from '../../core/trust/permissions.ts';
import type { ListedRoute, RouteTerms } from '../node/listed-route.ts';
import {
  advisePromotion,
  adviseStart,
  explainPeering,
  isUp,
  withRole,
  type ClusterView,
  type MemberView,
  type PeeringView,
} from './cluster-view.ts';
import { commonAbilities } from './model-abilities.ts';
import { advisePath, describePath, lacksPath } from './path-checks.ts';
import { dueTo, error, idsOf, listNames, shellWord, warning, type Problem } from './problem.ts';
import { MEMBER_TRUST } from './service-report.ts';

interface Obstacle extends Pick<Problem, 'unoffered'> {
  readonly rule:
    | 'region'
    | 'trust'
    | 'decision'
    | 'revoked'
    | 'provider'
    | 'upstream'
    | 'index'
    | 'peering'
    | 'path';
  readonly cause: string;
  readonly remedy: string;
  /** The ids of the nodes whose absence is the obstacle. */
  readonly absent?: readonly string[];
  /** True if the operators chose this state, e.g. by retiring the model. It is a problem only if no model would work without outages. */
  readonly isIntended?: boolean;
  /** True if the obstacle can end without a change of settings or a decision, e.g. when a node has restarted. */
  readonly isTemporary?: boolean;
}

export interface ModelRoute extends ListedRoute {
  readonly obstacles: readonly Obstacle[];
}

interface Query extends ClusterView {
  readonly model: string;
  readonly gateway: MemberView;
  readonly regions: string[];
  readonly minTrust: number;
}

/** One way to serve a request. `obstacles` is null if they are unknown. */
interface Path {
  readonly via: string;
  readonly obstacles: readonly Obstacle[] | null;
}

const MAX_OBSTACLES = 4;
const REPUBLISH = 'If the nodes that stored its files are lost, repeat `watershed model publish`.';

/** A gateway evaluates its own members' requests. Another node returns the best result of any gateway. */
export function routeModels(view: ClusterView, terms?: RouteTerms): ModelRoute[] {
  const { node, members, peerings } = view;
  const gateways = node.gateway === null ? withRole(view, 'gateway').filter(isUp) : [members[0]!];
  if (gateways.length === 0) return [];
  const models = new Set([
    ...node.config.models.map(({ name }) => name),
    ...(node.models?.registry.channels.keys() ?? []),
    ...members.flatMap(({ pinned, report }) => report?.configured ?? pinned),
    ...peerings.flatMap(({ imports }) => imports),
  ]);
  const abilities = members.flatMap(({ report }) => report?.abilities ?? []);
  const routeOf = (model: string): ModelRoute => {
    const paths = gateways.flatMap((gateway) =>
      gateway.report === null
        ? { via: '', obstacles: null }
        : findPaths({
            ...view,
            model,
            gateway,
            regions: [...(terms?.regions ?? gateway.report.defaultRegions)],
            minTrust: terms?.minTrust ?? MEMBER_TRUST,
          }),
    );
    const via = [...new Set(paths.flatMap((path) => (path.obstacles?.length === 0 ? path.via : [])))];
    if (via.length > 0) return { model, state: 'routed', via, obstacles: [] };
    if (paths.some(({ obstacles }) => obstacles === null))
      return { model, state: 'unknown', via, obstacles: [] };
    const distinct = new Map(paths.flatMap(({ obstacles }) => obstacles!).map((one) => [one.cause, one]));
    const obstacles = [...distinct.values()].slice(0, MAX_OBSTACLES);
    const isOverridable = paths.some((path) => path.obstacles!.every(canOverride));
    const afterRecovery = predictRecovery(paths);
    return {
      model,
      state: 'blocked',
      via,
      obstacles,
      afterRecovery,
      ...(isOverridable && { isOverridable }),
    };
  };
  return [...models].sort().map((model) => ({
    ...routeOf(model),
    ...commonAbilities(abilities.filter((one) => one.model === model)),
  }));
}

function canOverride({ rule }: Obstacle): boolean {
  return rule === 'region' || rule === 'trust';
}

/** Returns the best state of any path without its temporary obstacles. */
function predictRecovery(paths: readonly Path[]): NonNullable<ListedRoute['afterRecovery']> {
  const lasting = paths.map(({ obstacles }) => obstacles!.filter(({ isTemporary }) => isTemporary !== true));
  if (lasting.some((obstacles) => obstacles.length === 0)) return 'routed';
  return lasting.some((obstacles) => obstacles.every(canOverride)) ? 'overridable' : 'blocked';
}

export function describeRoute({ state, via, obstacles, isOverridable }: ListedRoute): string {
  if (state === 'routed') return `routed to ${listNames(via.map((name) => ({ name })))}`;
  if (state === 'blocked')
    return `blocked${isOverridable ? ' by default' : ''}, because ${obstacles[0]!.cause}`;
  return 'not checked, because a node did not reply';
}

export function* checkRoutes(view: ClusterView, routes: readonly ModelRoute[]): Generator<Problem> {
  const gateways = withRole(view, 'gateway');
  if (gateways.length > 0 && !gateways.some(isUp))
    yield dueTo(
      idsOf(gateways),
      error('routing', 'Members are not served, because no gateway is up.', adviseStart(gateways)),
    );
  // An outage must not turn the operators' choices into problems, e.g. that prompts stay in their region.
  const hasChoice = routes.some(
    ({ state, afterRecovery }) => state !== 'blocked' || afterRecovery === 'routed',
  );
  for (const { model, obstacles } of routes)
    for (const { cause, remedy, absent = [], isIntended = false, unoffered } of obstacles)
      if (!(isIntended && hasChoice))
        yield dueTo(absent, {
          ...error('routing', `Members cannot use ${model}: ${cause}.`, remedy),
          ...(unoffered && { unoffered }),
        });
  for (const { name, report } of view.members.slice(1))
    for (const { model } of report?.upstreams.filter(({ state }) => state === 'degraded') ?? [])
      yield warning(
        'routing',
        `The last request for ${model} failed at the upstream of ${name}.`,
        askOwner(name),
      );
}

function findPaths(query: Query): Path[] {
  const { model, gateway } = query;
  const entry = checkForwarding(query, gateway);
  const indexNodes = withRole(query, 'index');
  const remedy = indexNodes.length > 0 ? adviseStart(indexNodes) : 'Admit a node with the role `index`.';
  const lookup: Obstacle[] = indexNodes.some(isUp)
    ? []
    : [
        {
          rule: 'index',
          cause: 'no index node is up',
          remedy,
          absent: idsOf(indexNodes),
          isTemporary: indexNodes.length > 0,
        },
      ];
  // Cards do not list published models, so any compute node without a report may have one.
  const isPublished = query.node.models?.registry.channels.has(model) === true;
  const paths: Path[] = [
    ...withRole(query, 'compute')
      .filter(
        ({ pinned, report }) => report?.configured.includes(model) ?? (isPublished || pinned.includes(model)),
      )
      .map((member) => ({ via: member.name, obstacles: checkProvider(query, member) })),
    ...query.peerings
      .filter(({ imports }) => imports.includes(model))
      .flatMap((peering) =>
        checkCrossings(query, peering).map((obstacles) => ({ via: peering.name, obstacles })),
      ),
  ];
  if (paths.length === 0) {
    const isUnknown = withRole(query, 'compute').some(hasUnknownModels);
    return [{ via: '', obstacles: isUnknown ? null : [explainNoProvider(query, isPublished)] }];
  }
  return paths.map(({ via, obstacles }) => {
    const before = via === gateway.name ? entry : [...entry, ...lookup];
    return { via, obstacles: before.length === 0 ? obstacles : [...before, ...(obstacles ?? [])] };
  });
}

/** A node's first card lists no models, and it refuses to report to members that it has not heard of yet. */
function hasUnknownModels(member: MemberView): boolean {
  return isUp(member) && member.report === null && member.pinned.length === 0;
}

function checkProvider(query: Query, member: MemberView): Obstacle[] | null {
  const { node, model, regions } = query;
  const { name, peer, report } = member;
  const isPinned = member.pinned.includes(model);
  const ban = isPinned ? findPinnedBan(query) : findVersionBan(query);
  if (!isUp(member)) {
    const cause = `${name}, which ${isPinned ? 'provides' : 'may provide'} it, is down`;
    return [
      ban ?? {
        rule: 'provider',
        cause,
        remedy: adviseStart([member]),
        absent: [member.id],
        isTemporary: true,
      },
    ];
  }
  const missingPath = findPathObstacle(query, member);
  if (missingPath !== null) return [ban ?? missingPath];
  if (report === null) return isPinned && ban !== null ? [ban] : null;
  const { region, trust, memoryBytes: gpuMemoryBytes, isDraining: draining } = report;
  const isOffered = report.offered.includes(model);
  const load = { ...NO_LOAD, room: 1, draining };
  const [candidate] = applyDecisions(node, model, [
    { peer, region, trust, gpuMemoryBytes, isOffered, isLoaded: isOffered, load, ageUs: 0 },
  ]);
  const isPulled = !isPinned && node.models?.registry.channels.has(model) === true;
  const unloaded: Obstacle = {
    rule: 'provider',
    cause: `${name} has not loaded it`,
    remedy: isPulled
      ? `Run \`watershed model pull\` on ${name}, which shows the progress or the failure. ${REPUBLISH}`
      : askOwner(name),
    isTemporary: true,
  };
  if (candidate === undefined) return [ban ?? unloaded];

  // The core stops at the first rule that fails. Relaxing that rule reveals the next one.
  const found: Obstacle[] = [];
  const spec = { allowedRegions: regions, minTrust: query.minTrust };
  const rejection = (): number => findRejection(spec, memoryOf(node, model) ?? 0, candidate);
  if (rejection() === outcomes.REJECTED_REGION) found.push(outsideRegions(query, name, region));
  spec.allowedRegions = [...regions, region];
  if (rejection() === outcomes.REJECTED_TRUST) found.push(lowTrust(member, candidate.trust));
  spec.minTrust = 0;
  if (rejection() === outcomes.REJECTED_MODEL) found.push(ban ?? unloaded);
  else if (rejection() === outcomes.REJECTED_MEMORY) {
    const remedy = `Raise \`compute.memory\` in the node.yaml of ${name}, and restart it.`;
    found.push({ rule: 'provider', cause: `${name} has too little memory for it`, remedy });
  } else if (rejection() !== outcomes.REJECTED_NONE)
    found.push({
      rule: 'provider',
      cause: `${name} accepts no new requests`,
      remedy: askOwner(name),
      isTemporary: true,
    });

  const upstream = report.upstreams.find((one) => one.model === model);
  if (upstream === undefined) return found;
  const config = { ...node.config, upstreams: [{ ...upstream, mayReceivePods: false }] };
  if (findUpstreamError(config, model, spec.allowedRegions, false) !== null)
    found.push(outsideRegions(query, `the upstream of ${name}`, upstream.region));
  if (upstream.state === 'down') {
    const cause = `the upstream of ${name} is down or misconfigured`;
    found.push({ rule: 'upstream', cause, remedy: askOwner(name), isTemporary: true });
  }
  return found;
}

/** The gateway must reach the provider, and both must reach the same index node (R3-8). */
function findPathObstacle(query: Query, provider: MemberView): Obstacle | null {
  const { gateway } = query;
  if (provider === gateway) return null;
  const between = (left: MemberView, right: MemberView): Obstacle | null =>
    lacksPath(query, left, right)
      ? { rule: 'path', cause: describePath(left, right), remedy: advisePath(left, right), isTemporary: true }
      : null;
  const lookups = withRole(query, 'index')
    .filter(isUp)
    .map((index) => between(gateway, index) ?? between(index, provider));
  return between(gateway, provider) ?? (lookups.includes(null) ? null : (lookups[0] ?? null));
}

/** Returns the obstacles on each session with a peered cluster. That cluster's own routing is not visible here. */
function checkCrossings(query: Query, peering: PeeringView): Path['obstacles'][] {
  const { name, state } = peering;
  if (state !== 'up' && state !== 'unknown') {
    const [cause, remedy, absent = []] = explainPeering(query, peering);
    const isTemporary = state === 'down' && withRole(query, 'bridge').length > 0;
    return [[{ rule: 'peering', cause, remedy, absent, isIntended: state === 'suspended', isTemporary }]];
  }
  const remedy = `Ask the operators of ${name} to run \`watershed node status\` and \`watershed settings\`. If the peering has a mistyped name, offer new terms: \`watershed cluster peer ${shellWord(name)} --import MODEL\`, with the other terms that \`watershed cluster peer\` shows.`;
  const crossings: Path['obstacles'][] = [];
  for (const bridge of withRole(query, 'bridge').filter(isUp)) {
    if (bridge.report === null) crossings.push(null);
    for (const { cluster, isLive, isTrusted, region, models } of bridge.report?.sessions ?? []) {
      if (cluster !== name || !isLive || !models.includes(query.model)) continue;
      const found = checkForwarding(query, bridge);
      if (!isRegionAllowed(query.regions, region))
        found.push({
          ...outsideRegions(query, `the bridge of ${name}`, region),
          isIntended: query.gateway.report!.hasChosenRegions,
        });
      if (!isTrusted)
        found.push({
          rule: 'trust',
          cause: `the bridge of ${name} has been demoted`,
          remedy:
            'Run `watershed trust show` in both clusters, and undo the demotion with `watershed trust attest`.',
        });
      crossings.push(found);
    }
  }
  const unoffered = { cluster: name, model: query.model };
  return crossings.length > 0
    ? crossings
    : [[{ rule: 'peering', cause: `${name} does not offer it now`, remedy, isTemporary: true, unoffered }]];
}

/** Checks a gateway or bridge that has sent a report. */
function checkForwarding({ minTrust }: Query, member: MemberView): Obstacle[] {
  const { trust } = member.report!;
  return isPermitted(trust, forwardingOperation(minTrust)) ? [] : [lowTrust(member, trust)];
}

function findPinnedBan({ node, model }: Query): Obstacle | null {
  if (approvedPinnedModels({ ...node.config, installedModels: [model] }).length > 0) return null;
  return unapproved(`${model}@local`, node.config.decided?.versions.has(`${model}@local`));
}

function findVersionBan({ node, now, model }: Query): Obstacle | null {
  const host = node.models;
  const id = host && stableVersionOf(host, model);
  if (host === null || id === null) return null;
  if (isWithdrawn(host, id, now))
    return {
      rule: 'revoked',
      cause: 'its stable version has been revoked',
      remedy:
        'Release another version with `watershed model publish` or `watershed model promote`, or retire the model with `watershed model remove`.',
    };
  const version = `${model}@sha256:${id}`;
  return isApproved(node, host, id) ? null : unapproved(version, node.config.decided?.versions.has(version));
}

function unapproved(version: string, isBanned = false): Obstacle {
  return {
    rule: 'decision',
    cause: isBanned
      ? 'a decision of the cluster or its council has banned it'
      : 'it needs approval by a vote (`modelApproval`)',
    remedy: `\`watershed settings\` names the decision. Remove the model from its nodes, or pass this proposal: watershed propose Approve --model-version ${shellWord(`${version}=on`)}`,
  };
}

function explainNoProvider(query: Query, isPublished: boolean): Obstacle {
  const remedy = isPublished
    ? `${REPUBLISH} To retire it, use \`watershed model revoke\`. To serve it from the compute node in DIR, run: watershed model pull ${shellWord(query.model)} --node DIR`
    : `Add it to a compute node's node.yaml, import it with \`watershed cluster peer\`, or delete it from \`models\` on ${query.members[0]!.name}.`;
  // A gateway that has restarted may not know the models of a node that is down.
  const isTemporary = withRole(query, 'compute').some(
    (member) => !isUp(member) && member.pinned.length === 0,
  );
  const missing: Obstacle = {
    rule: 'provider',
    cause: 'no node or peered cluster provides it',
    remedy,
    isTemporary,
  };
  // The registry never forgets a model, so a retired one must not remain a problem.
  const ban = findVersionBan(query);
  return ban === null ? missing : { ...ban, isIntended: true };
}

function outsideRegions({ node, gateway, regions }: Query, subject: string, region: string): Obstacle {
  // Only `watershed live` sets `obeysOperators`, and it overwrites node.yaml at every start.
  const where = node.config.obeysOperators
    ? `for ${gateway.name} in the scenario, and restart \`watershed live\``
    : `under \`users\` in the node.yaml of ${gateway.name}, and send that node SIGHUP`;
  return {
    rule: 'region',
    cause: `${subject} is in ${region}, but \`defaultRegions\` allows only ${regions.join(', ')}`,
    remedy: `If members' prompts may go there, set \`defaultRegions: [${[...regions, region].join(', ')}]\` ${where}.`,
  };
}

function lowTrust(member: MemberView, level: number): Obstacle {
  const lapse =
    Math.min(member.grantedLevel, member.report!.maxTrust) > level ? ' since its attestation lapsed' : '';
  return {
    rule: 'trust',
    cause: `${member.name} has the trust level ${TRUST_LEVELS[level]}${lapse}, and members need ${TRUST_LEVELS[MEMBER_TRUST]}`,
    remedy: advisePromotion(member, MEMBER_TRUST),
  };
}

function askOwner(name: string): string {
  return `Run \`watershed node status\` on ${name} for the cause.`;
}
