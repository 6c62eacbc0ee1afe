import { regionsOf, SEATS_OF_REGION } from '../../../core/governance/rules/scopes.ts';
import { COUNCIL_TRACKS, REGION_TRACKS } from '../../../core/governance/documents/tracks.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { MAX_OPERATORS } from '../../../core/schema/admission-documents.ts';
import { MAX_VOTERS } from '../base/domain-fields.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import type { FederationGovernance, WrittenScope } from './governance-schema.ts';
import type { VotingBody } from './resolve-operators.ts';
import { decidedUs, resolveScope, type WrittenGovernance } from './resolve-scope.ts';
import type { ResolvedAssembly, ResolvedGovernance } from './resolved-governance.ts';
import type { SourcePath } from '../../../formats/source.ts';
import {
  APPOINTED_TRACKS,
  DEFAULT_IMPLEMENTATIONS,
  DEFAULT_REVIEWERS,
  findCouncilError,
} from '../../../core/governance/rules/appointed-council.ts';
import { explain } from '../../../core/wording/reason.ts';

const COUNCIL = 'council';
const LEAST_REGIONS = 3;
/** Time allowed for validators to agree on a result and for all nodes to learn it. */
const AGREED_US = 10 * SECOND_US;

type Clusters = ReadonlyMap<string, ResolvedGovernance>;
type Common = Pick<VotingBody, keyof ResolveContext | 'scopes' | 'countVersions' | 'hasAppointedSeats'>;

export function findScopes(
  { regions = {}, council }: Partial<FederationGovernance>,
  { clusters }: ResolveContext,
): Map<string, string> {
  const scopes = new Map(Object.keys(regions).map((name) => [name, `region ${name}`]));
  const all = [...clusters.values()].flatMap(({ value }) => value?.region.split('/')[0] ?? []);
  if (council?.seats !== undefined) scopes.set(COUNCIL, `${COUNCIL} appointed`);
  else if (council !== undefined) scopes.set(COUNCIL, [COUNCIL, ...new Set(all)].join(' '));
  return scopes;
}

export function resolveAssemblies(
  forAll: WrittenGovernance,
  clusters: Clusters,
  common: Common,
): ResolvedAssembly[] {
  const { regions = {}, council } = forAll.value;
  const resolve = (name: string, value: WrittenScope, place: SourcePath): ResolvedAssembly[] => {
    const scope = common.scopes.get(name)!;
    const isCouncil = scope.startsWith(`${COUNCIL} `);
    const seats = isCouncil ? value.seats : undefined;
    if (!checkSeats(seats, value, place, clusters, common)) return [];
    const own = seats === undefined ? clustersIn(scope, clusters, common) : [...clusters.keys()];
    const members =
      seats !== undefined
        ? findHolders(seats, clusters)
        : isCouncil
          ? findSeats(scope, own, clusters, common)
          : membersOf(own, clusters);
    const fault = seats === undefined ? findError(scope, members, common) : null;
    if (fault !== null) {
      common.problems.addOfKey(place, ...fault);
      return [];
    }
    const founders =
      seats?.length ?? (isCouncil ? SEATS_OF_REGION * regionsOf(scope).length : members.length);
    const body: VotingBody = {
      ...common,
      homes: members.map(({ cluster }) => cluster),
      validators: members
        .slice(0, founders)
        .map(({ cluster, number }) => clusters.get(cluster)!.tellers[number - 1]),
      own: own.flatMap((cluster) => common.nodes.get(cluster) ?? []),
      tariffs: [],
      isCouncil,
      region: isCouncil ? '' : name,
      speakers: new Map(isCouncil ? own.map((cluster) => [cluster, clusters.get(cluster)!.tellers[0]]) : []),
    };
    const usual = seats !== undefined ? APPOINTED_TRACKS : isCouncil ? COUNCIL_TRACKS : REGION_TRACKS;
    const fromUs = Math.max(...own.map((cluster) => decidedUs(clusters.get(cluster)!))) + AGREED_US;
    const followed = isCouncil && seats === undefined ? Object.keys(regions) : [];
    const all = [
      { place: forAll.place, value: sharedOf(forAll.value) },
      { place, value },
    ];
    const assembly = {
      name: isCouncil ? name : scope,
      scope,
      members,
      ...resolveScope(all, usual, fromUs, body, followed),
    };
    return [seats === undefined ? assembly : withCouncilTerms(assembly, value, place, common)];
  };
  return [
    ...Object.entries(regions).flatMap(([name, value]) =>
      resolve(name, value, forAll.place.at('regions', name)),
    ),
    ...(council === undefined ? [] : resolve(COUNCIL, council, forAll.place.at(COUNCIL))),
  ];
}

/** Reports the keys of an appointed council that cannot take effect. Returns false if a cluster is unknown. */
function checkSeats(
  seats: readonly string[] | undefined,
  value: WrittenScope,
  place: SourcePath,
  clusters: Clusters,
  { problems }: Common,
): boolean {
  for (const key of ['seats', 'reviewers', 'implementations'] as const)
    if (seats === undefined && value[key] !== undefined)
      problems.addOfKey(place.at(key), `"${key}" has no effect here`, 'a council with "seats"');
  if (seats === undefined) return true;
  const unknown = seats.filter((name) => !clusters.has(name));
  for (const name of unknown)
    problems.addUnknown(place.at('seats', seats.indexOf(name)), 'cluster', name, clusters.keys());
  return unknown.length === 0;
}

/** Returns the first operator of each founding cluster, followed by the operators that may get a seat later. */
function findHolders(seats: readonly string[], clusters: Clusters): ResolvedAssembly['members'] {
  const others = membersOf([...clusters.keys()], clusters).filter(
    ({ cluster, number }) => number > 1 || !seats.includes(cluster),
  );
  return [...seats.map((cluster) => ({ cluster, number: 1 })), ...others];
}

function withCouncilTerms(
  assembly: ResolvedAssembly,
  { seats, reviewers = DEFAULT_REVIEWERS, implementations = DEFAULT_IMPLEMENTATIONS }: WrittenScope,
  place: SourcePath,
  { problems }: Common,
): ResolvedAssembly {
  const council = { clusters: seats!, reviewers, implementations };
  const error = findCouncilError(
    { scope: assembly.scope, tracks: [...assembly.tracks], council },
    seats!.length,
  );
  if (error !== null) problems.addOfKey(place, explain(error), 'a valid charter for an appointed council');
  return { ...assembly, council };
}

/** Returns the voting settings that regions and the council inherit from the top-level `governance` section. */
function sharedOf(value: WrittenGovernance['value']): WrittenGovernance['value'] {
  const own = ['from', 'tellers', 'people', 'tracks', 'proposals', 'regions', 'council'];
  return Object.fromEntries(Object.entries(value).filter(([name]) => !own.includes(name)));
}

function regionOf(cluster: string, { clusters }: Common): string {
  return clusters.get(cluster)!.value!.region.split('/')[0];
}

/** Returns the clusters with governance in the regions of a scope. */
function clustersIn(scope: string, clusters: Clusters, common: Common): string[] {
  const regions = regionsOf(scope);
  return [...clusters.keys()].filter((name) => regions.includes(regionOf(name, common)));
}

function membersOf(own: readonly string[], clusters: Clusters): ResolvedAssembly['members'][number][] {
  return own.flatMap((cluster) => clusters.get(cluster)!.tellers.map((_, i) => ({ cluster, number: i + 1 })));
}

/** Returns three seat holders per region, spread across its clusters, followed by the other operators as candidates. */
function findSeats(
  scope: string,
  own: readonly string[],
  clusters: Clusters,
  common: Common,
): ResolvedAssembly['members'] {
  // Sort by operator number, so that every cluster gets one seat before any gets two.
  const all = membersOf(own, clusters).sort((left, right) => left.number - right.number);
  const seated = regionsOf(scope).flatMap((region) =>
    all.filter(({ cluster }) => regionOf(cluster, common) === region).slice(0, SEATS_OF_REGION),
  );
  return [...seated, ...all.filter((one) => !seated.includes(one))];
}

/** Validates the membership of a region or council. Returns null if it is valid. */
function findError(
  scope: string,
  members: ResolvedAssembly['members'],
  common: Common,
): readonly [found: string, expected: string] | null {
  const regions = regionsOf(scope);
  if (!scope.startsWith(`${COUNCIL} `)) {
    if (members.length === 0)
      return [`${regions[0]} has no operators with governance`, 'a region with clusters'];
    const most = common.problems.isAggregate ? MAX_VOTERS : MAX_OPERATORS;
    return members.length > most ? [`${members.length} operators in ${regions[0]}`, `at most ${most}`] : null;
  }
  const expected = `${LEAST_REGIONS} regions, each with ${SEATS_OF_REGION} operators: operators: { count: ${SEATS_OF_REGION} }; or "seats" with a list of clusters`;
  if (regions.length < LEAST_REGIONS) return [`the council covers only ${regions.join(' and ')}`, expected];
  const small = regions.find(
    (region) =>
      members.filter(({ cluster }) => regionOf(cluster, common) === region).length < SEATS_OF_REGION,
  );
  return small === undefined ? null : [`${small} has fewer operators than seats in the council`, expected];
}
