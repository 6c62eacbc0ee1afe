import { CLUSTER } from '../../core/governance/documents/documents.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Identities } from '../base/identities.ts';
import { createRoots, drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { ResolvedAssembly, ResolvedGovernance } from '../scenario/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario } from '../scenario/resolved.ts';
import { signCharter, type SignedDocument } from './signed-governance.ts';

/** Of nodes that have never been restarted: none of them has counted before. */
const FIRST_BOOT = 1;

/** Keys the random draw of how long before the run a charter was signed: up to 2^32 µs, or 72 minutes. */
const CHARTER_DATE = keyOfName('charter date');

/** Those who decide on one chain: the operators of a cluster, of a region, or a council. */
export class Scope {
  /** `france`, `region eu` or `council`. */
  readonly name: string;
  readonly governance: ResolvedGovernance;
  /** Their cluster; null: they are of several. */
  readonly cluster: string | null;
  /** `operator 2 of france`: who found it, and who may be elected. Who is admitted later has the next number. */
  readonly members: readonly string[];
  /** What they follow, and have agreed on before the story begins; null: a cluster, which agrees when it founds its chain. */
  readonly charter: SignedDocument | null;

  constructor(
    { name, governance }: Pick<Scope, 'name' | 'governance'>,
    cluster: string | null,
    members: readonly string[],
    charter: SignedDocument | null,
  ) {
    this.name = name;
    this.governance = governance;
    this.cluster = cluster;
    this.members = members;
    this.charter = charter;
  }

  /** Under which name nodes keep what they know of its decisions. */
  get key(): string {
    return this.charter?.name ?? CLUSTER;
  }

  /** How an operator is called wherever it decides. */
  nameOf(number: number): string {
    return this.members[number - 1] ?? `operator ${number} of ${this.name}`;
  }
}

/** All who decide in a scenario: clusters in their order, then regions, then the council. */
export function createScopes(
  { clusters, assemblies = [], seed }: ResolvedScenario,
  identities: Identities,
): readonly Scope[] {
  return [
    ...clusters.flatMap((one) => scopeOfCluster(one)),
    ...assemblies.map((one) => scopeOfAssembly(one, identities, seed)),
  ];
}

function scopeOfCluster({ name, operators, governance }: ResolvedCluster): Scope[] {
  if (governance === undefined) return [];
  const members = Array.from({ length: operators?.count ?? 1 }, (_, i) => `operator ${i + 1} of ${name}`);
  return [new Scope({ name, governance }, name, members, null)];
}

function scopeOfAssembly(assembly: ResolvedAssembly, identities: Identities, seed: number): Scope {
  const { name, scope, tracks, tellers } = assembly;
  const members = assembly.members.map(({ cluster, number }) => `operator ${number} of ${cluster}`);
  const charter = signCharter(identities, {
    scope,
    genesis: '',
    // The lot of a first election is the hash of the charter, so the charter's date has to depend on the seed.
    wallUs: WALL_EPOCH_US - drawKeyed(createRoots(seed).users, keyOfName(name), CHARTER_DATE),
    tellers: tellers.map((teller, i) => ({
      operator: identities.find(members[i])!,
      teller: identities.find(teller)!,
      boot: FIRST_BOOT,
    })),
    tracks: tracks.map((track) => ({ ...track, decides: [...track.decides] })),
  });
  return new Scope({ name, governance: assembly }, null, members, charter);
}
