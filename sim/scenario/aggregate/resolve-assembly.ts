/** Resolves and checks `governance.assembly`. */
import { SourcePath, type Source } from '../../../formats/source.ts';
import { sumOf } from '../../base/arithmetic.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { WrittenAssembly, WrittenVoters } from './assembly-schema.ts';
import { isForMembers, type ResolvedMemberAssembly, type ResolvedVoters } from './resolved-assembly.ts';
import { groupKey } from './resolved-members.ts';
import { findEverywhere, listGroupNames } from './written-keys.ts';

/** The protocol's majority is 50.0001 %, so in a larger assembly a lead of one vote would lose. */
const MAX_MEMBERS = 500_000;
/** Keeps a run within a few minutes. */
const MAX_BALLOTS = 20_000_000;

/** Merges the top-level section with a cluster's own. Returns null if the operators decide tariffs. */
export function resolveMemberAssembly(
  sections: readonly { readonly place: SourcePath; readonly value: WrittenAssembly }[],
  currency: string | undefined,
  problems: Problems,
): ResolvedMemberAssembly | null {
  const checkCurrency = ({ minStake }: WrittenVoters, place: SourcePath): void => {
    if (minStake !== undefined && currency !== undefined && minStake.currency !== currency)
      problems.add(
        place.at('minStake'),
        `an amount in ${minStake.currency}`,
        `${currency}, like the tariffs`,
      );
  };
  const common: WrittenAssembly = {};
  const groups = new Map<string, WrittenVoters>();
  for (const { place, value } of sections) {
    Object.assign(common, value);
    checkCurrency(value, place);
    for (const [name, own] of Object.entries(value.groups ?? {})) {
      groups.set(name, { ...groups.get(name), ...own });
      checkCurrency(own, place.at('groups', name));
    }
  }
  if (sections.length === 0 || common.enabled === false) return null;
  return {
    voters: resolveVoters(common),
    groups: [...groups].map(([name, own]) => ({ name, voters: resolveVoters({ ...common, ...own }) })),
    sharesRevenue: common.sharesRevenue ?? false,
    limitsRises: common.limitsRises ?? true,
  };
}

function resolveVoters({ turnout, minStake, proxies, represented, weight }: WrittenVoters): ResolvedVoters {
  return {
    turnoutPpm: turnout ?? 1_000_000,
    minStakeMicros: minStake?.micros ?? 0,
    proxiesPpm: proxies ?? 0,
    isRepresented: represented ?? false,
    weight: weight ?? null,
  };
}

/** Checks the assemblies' group names and sizes against the users. */
export function checkMemberAssemblies(
  main: Source,
  { clusters, workloads, durationUs }: ResolvedScenario,
  monthUs: number,
  problems: Problems,
): void {
  for (const { place } of findEverywhere(main, 'governance.assembly.groups.*')) {
    const [section, owner] = place.path;
    const own = workloads.filter(({ cluster }) => section === 'governance' || cluster === owner);
    const known = listGroupNames(main, own, workloads);
    const name = String(place.path.at(-1));
    if (known.length === 0)
      problems.addOfKey(place, `no users are named ${name}`, `"name: ${name}" in an entry of "users"`);
    else if (!known.some((one) => groupKey(one) === groupKey(name)))
      problems.addUnknown(place, 'group of users', name, known, true);
  }
  const place = new SourcePath(main, ['users']);
  let ballots = 0;
  for (const { name, governance } of clusters) {
    if (governance?.memberAssembly === undefined) continue;
    const members = sumOf(workloads, ({ cluster, users }) => (cluster === name ? users : 0));
    if (members > MAX_MEMBERS)
      problems.addOfKey(place, `the assembly of ${name} has ${members} members`, `at most ${MAX_MEMBERS}`);
    for (const { atUs, everyUs = Infinity } of governance.proposals.filter((one) =>
      isForMembers(governance, one),
    ))
      ballots += members * Math.max(1, Math.ceil((durationUs - atUs) / Math.max(everyUs, monthUs)));
  }
  if (ballots > MAX_BALLOTS)
    problems.addOfKey(
      place,
      `the members' assemblies need up to ${ballots} ballots`,
      `at most ${MAX_BALLOTS}`,
      'Use fewer people or proposals.',
    );
}
