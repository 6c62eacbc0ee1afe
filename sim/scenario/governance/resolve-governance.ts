import { lacksMajorityRule, SAFEGUARDED_TRACKS } from '../../../core/governance/rules/safeguards.ts';
import { CLUSTER_TRACKS } from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { resolveMemberAssembly } from '../aggregate/resolve-assembly.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { FederationGovernance } from './governance-schema.ts';
import { findScopes, resolveAssemblies } from './resolve-assemblies.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import type { VotingBody } from './resolve-operators.ts';
import { resolveScope, type WrittenGovernance } from './resolve-scope.ts';
import type { ResolvedEconomy } from '../economy/resolved-economy.ts';
import type { ResolvedAssembly, ResolvedGovernance } from './resolved-governance.ts';
import type { ResolvedNode, ResolvedScenario } from '../resolved.ts';
import type { Model } from '../schema.ts';
import type { Item, SectionEntries } from '../sections.ts';
import { findShareWarnings } from '../../../formats/vote-shares.ts';

/** Default time for founding the decision log. Nodes have discovered each other by then. */
export const DEFAULT_FOUNDING_US = 5 * SECOND_US;

export interface FederationBodies {
  readonly clusters: ReadonlyMap<string, ResolvedGovernance>;
  readonly assemblies: readonly ResolvedAssembly[];
}

/** Returns the governance of each cluster. A cluster's own values override the top-level values, and its lists are appended. */
export function resolveGovernance(
  forAll: Item<FederationGovernance> | null,
  economies: ReadonlyMap<string, ResolvedEconomy>,
  ground: ResolveContext & { readonly models: SectionEntries<Model> },
): FederationBodies {
  const found = new Map<string, ResolvedGovernance>();
  const scopes = findScopes(forAll?.value ?? {}, ground);
  const countVersions = (model: string): number => {
    const { size, versions } = ground.models.get(model)?.value ?? {};
    return size === undefined ? 0 : (versions?.length ?? 1);
  };
  const seats = forAll?.value?.council?.seats;
  const common = { ...ground, scopes, countVersions, hasAppointedSeats: seats !== undefined };
  for (const { name, place, value } of ground.clusters.values()) {
    const nodes = ground.nodes.get(name) ?? null;
    const all: WrittenGovernance[] = [];
    if (forAll?.value) all.push({ place: forAll.place, value: forAll.value });
    if (value?.governance !== undefined) all.push({ place: place.at('governance'), value: value.governance });
    if (value === null || nodes === null || all.length === 0) continue;
    const operators = value.operators?.count ?? 1;
    const [region] = value.region.split('/');
    const followed = (seats?.includes(name) === false ? [region] : [region, 'council']).filter((one) =>
      scopes.has(one),
    );
    const body: VotingBody = {
      ...common,
      homes: Array<string>(operators).fill(name),
      own: nodes,
      isCouncil: false,
      region: '',
      speakers: new Map(),
      validators: resolveValidators(all, operators, nodes, ground),
      tariffs: economies.get(name)?.tariffs.slice(1) ?? [],
    };
    const recoverUs = value.governance?.recovers ?? forAll?.value?.recovers;
    const governance = {
      ...resolveCluster(all, body, followed),
      ...(recoverUs === undefined ? {} : { recoverUs }),
    };
    const sections = all.flatMap((one) =>
      one.value.assembly === undefined ? [] : { place: one.place.at('assembly'), value: one.value.assembly },
    );
    const memberAssembly = resolveMemberAssembly(sections, economies.get(name)?.currency, ground.problems);
    found.set(name, memberAssembly === null ? governance : { ...governance, memberAssembly });
  }
  const assemblies = forAll?.value
    ? resolveAssemblies({ place: forAll.place, value: forAll.value }, found, common)
    : [];
  return { clusters: found, assemblies };
}

function resolveCluster(
  all: readonly WrittenGovernance[],
  body: VotingBody,
  followed: readonly string[],
): ResolvedGovernance {
  const written = all.findLast(({ value }) => value.safeguards !== undefined);
  if (written?.value.safeguards !== true)
    return resolveScope(all, CLUSTER_TRACKS, DEFAULT_FOUNDING_US, body, followed);
  const governance = resolveScope(all, SAFEGUARDED_TRACKS, DEFAULT_FOUNDING_US, body, followed);
  for (const { name } of governance.tracks.filter(lacksMajorityRule))
    body.problems.add(
      written.place.at('safeguards'),
      `track ${name} lets a minority change who controls the cluster`,
      '"yes: more than half" on that track, or no "safeguards"',
    );
  return { ...governance, hasSafeguards: true };
}

function resolveValidators(
  all: readonly WrittenGovernance[],
  operators: number,
  nodes: readonly ResolvedNode[],
  ground: ResolveContext,
): string[] {
  const { place, value } = all.findLast((one) => one.value.tellers !== undefined) ?? all[all.length - 1];
  const named =
    value.tellers === undefined ? null : resolveNodeNames(value.tellers, place.at('tellers'), ground);
  const own = nodes
    .filter(({ joinsUs, isAdmitted }) => joinsUs === undefined && isAdmitted !== false)
    .map(({ name }) => name);
  const names = named === null ? own : named.filter((name) => own.includes(name));
  // Aggregate mode has no validators, so operators may share a node.
  if (ground.problems.isAggregate)
    return Array.from({ length: operators }, (_, i) => names[i % names.length] ?? '');
  if (names.length < operators)
    ground.problems.add(
      named === null ? place : place.at('tellers'),
      `${operators} operators, but only ${names.length} validator nodes`,
      'one node per operator that is a member from the start',
    );
  return names.slice(0, operators);
}

export function findScenarioShareWarnings({ clusters, assemblies = [] }: ResolvedScenario): string[] {
  const chains = [...clusters.flatMap(({ governance }) => governance ?? []), ...assemblies];
  return [...new Set(chains.flatMap(({ tracks }) => tracks.flatMap(findShareWarnings)))];
}
