import type { Checker } from '../checks/checker.ts';
import { selectInvariants } from '../checks/dispatch.ts';
import { createInvariants, type InvariantName } from '../invariants/all.ts';
import type { Tier } from '../invariants/support/invariant.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** By tier and name, whether a run evaluated each invariant that applies to its scenario. */
export type Evaluations = Readonly<Record<Tier, Record<string, boolean>>>;

const NEED_SEVERAL_CLUSTERS: readonly InvariantName[] = [
  'exports-honoured',
  'one-crossing',
  'records-authentic',
  'settlements-true',
  'debtors-warned',
  'settlements-whole',
  'debt-enforcement',
  'prices-agreed',
  'remittances-merged',
];
const NEED_COUNCIL: readonly InvariantName[] = ['seats-filled', 'seats-appointed'];

/** The constructors only store the lineage, and these instances check nothing. */
export const BUILT_IN_INVARIANTS = createInvariants(null as never, false);

/** A suspended invariant counts as applicable and not evaluated. */
export function evaluationsOf({ invariants }: Checker, scenario: ResolvedScenario): Evaluations {
  const evaluations: Evaluations = { guarantee: {}, internal: {} };
  const unsuspended = { ...scenario, expectations: { ...scenario.expectations, suspends: [] } };
  const impossible: readonly string[] = [
    ...(scenario.clusters.length === 1 ? NEED_SEVERAL_CLUSTERS : []),
    ...(scenario.assemblies === undefined ? NEED_COUNCIL : []),
  ];
  for (const one of selectInvariants([...BUILT_IN_INVARIANTS, ...invariants], unsuspended, false))
    if (one !== null && !impossible.includes(one.name)) evaluations[one.tier][one.name] = false;
  for (const { tier, name, checked, violated } of invariants)
    if (checked + violated > 0) evaluations[tier][name] = true;
  return evaluations;
}
