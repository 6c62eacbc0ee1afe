import { fileURLToPath } from 'node:url';
import type { InvariantName } from '../../sim/invariants/all.ts';
import {
  drawFaultSchedule,
  underSchedule,
  type FaultKind,
  type MaliciousRole,
} from '../../sim/generators/fault-schedule.ts';
import { loadScenario } from '../../sim/run/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { testSeed } from '../support/seeds.ts';

/** Shipped scenarios that together exercise every invariant. */
export const FUZZED_SCENARIOS = [
  'sovereign-pod',
  'right-to-delete',
  'consent-revoked',
  'policy-tightened',
  'model-rollout',
  'bad-model',
  'captured-vouchers',
  'disk-trouble',
  'small-world',
  'seat-recalled',
  'small-council',
  'protocol-change-waits',
  'neighbour-owes',
  'pods-paid',
] as const;
export type FuzzedScenario = (typeof FUZZED_SCENARIOS)[number];

/** Totals with which tests check that faults had an effect and invariants were evaluated. */
export class ScenarioFuzzReport {
  runs = 0;
  /** Number of events handled, by scenario. */
  readonly events = new Map<FuzzedScenario, number>();
  /** Number of times that each fault kind had an effect. `roles` counts the same for adversaries. */
  readonly faults = new Map<FaultKind, number>();
  readonly roles = new Map<MaliciousRole, number>();
  /** Number of evaluations, by invariant. */
  readonly checked = new Map<InvariantName, number>();

  get allEvents(): number {
    return [...this.events.values()].reduce((sum, events) => sum + events, 0);
  }
}

/**
 * Runs a scenario under the fault schedules of consecutive seeds until `leastEvents` events have been handled, and throws
 * at the first failure. The slower self-checks are on until `contents-declared`, which needs them, has been checked.
 */
export function fuzzScenario(fuzzed: FuzzedScenario, leastEvents: number, report: ScenarioFuzzReport): void {
  const scenario = loadScenario(fileURLToPath(new URL(`../../scenarios/${fuzzed}.yaml`, import.meta.url)));
  const countScans = (): number => report.checked.get('contents-declared') ?? 0;
  const earlierScans = countScans();
  for (let seed = testSeed(1), events = 0; events < leastEvents; seed++) {
    events += weather({ ...scenario, seed }, countScans() === earlierScans, report);
    report.events.set(fuzzed, events);
  }
}

/** Runs one seed. A fault that never fires is not a failure, because coverage is checked over all runs. */
function weather(scenario: ResolvedScenario, isChecking: boolean, report: ScenarioFuzzReport): number {
  const schedule = drawFaultSchedule(scenario, scenario.seed);
  const simulation = simulate(underSchedule(scenario, schedule), { isChecking });
  const { verdict, reasons } = simulation.verdict();
  if (verdict !== 'pass' && verdict !== 'vacuous')
    throw new Error(`${scenario.name}, seed ${scenario.seed}: ${verdict}\n${reasons.join('\n')}`);
  const { world, checker } = simulation;
  report.runs++;
  for (const { kind, affected } of world.faults.counts) add(report.faults, kind, affected);
  for (const { role, affected } of world.adversaries) add(report.roles, role.as, affected);
  for (const { name, checked } of checker.invariants) add(report.checked, name as InvariantName, checked);
  return world.events;
}

function add<T>(counts: Map<T, number>, what: T, times: number): void {
  counts.set(what, (counts.get(what) ?? 0) + times);
}
