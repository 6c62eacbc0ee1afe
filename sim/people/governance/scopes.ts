import { CLUSTER } from '../../../core/governance/documents/documents.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Identities } from '../../base/identities.ts';
import { createRoots, drawKeyed, keyOfName } from '../../engine/seeds.ts';
import type { ResolvedAssembly, ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario } from '../../scenario/resolved.ts';
import { signCharter, type SignedDocument } from './signed-governance.ts';

const FIRST_BOOT = 1;

/** The sampling key for how long before the run a charter was signed: up to 2^32 µs, or 72 minutes. */
const CHARTER_DATE = keyOfName('charter date');

/** A voting body with its own decision log: a cluster, a region or a council. */
export class Scope {
  /** `france`, `region eu` or `council`. */
  readonly name: string;
  readonly governance: ResolvedGovernance;
  /** The cluster's name, or null for a region or council. */
  readonly cluster: string | null;
  /** Names of the founders and candidates, e.g. `operator 2 of france`. Operators admitted later take the next numbers. */
  readonly members: readonly string[];
  /** The charter, signed before the run. Null for a cluster, whose operators sign it during the run. */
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

  /** The key under which nodes store this scope's log. */
  get key(): string {
    return this.charter?.name ?? CLUSTER;
  }

  nameOf(number: number): string {
    return this.members[number - 1] ?? `operator ${number} of ${this.name}`;
  }
}

/** Creates the scenario's voting bodies: clusters first, then regions, then the council. */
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
  const { name, scope, tracks, tellers: validators } = assembly;
  const members = assembly.members.map(({ cluster, number }) => `operator ${number} of ${cluster}`);
  const charter = signCharter(identities, {
    scope,
    genesis: '',
    council: assembly.council ?? null,
    // The charter's hash seeds the lottery of the first election, so its date must depend on the run's seed.
    wallUs: WALL_EPOCH_US - drawKeyed(createRoots(seed).users, keyOfName(name), CHARTER_DATE),
    validators: validators.map((validator, i) => ({
      operator: identities.find(members[i])!,
      validator: identities.find(validator)!,
      boot: FIRST_BOOT,
    })),
    tracks: tracks.map((track) => ({ ...track, decides: [...track.decides] })),
  });
  return new Scope({ name, governance: assembly }, null, members, charter);
}
