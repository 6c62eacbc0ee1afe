import type { ResolvedScenario } from '../scenario/resolved.ts';
import { simulate } from './simulate.ts';

/**
 * Runs a scenario twice, and describes the first metric or invariant from an extension whose results differ. Returns
 * null if there is none. Digests cannot show such a difference, because metrics and invariants only observe the run.
 */
export function compareObservers(scenario: ResolvedScenario): string | null {
  if (scenario.metrics === undefined && scenario.invariants === undefined) return null;
  const first = observe(scenario);
  const second = observe(scenario);
  const name = [...first.keys()].find((key) => first.get(key) !== second.get(key));
  return name === undefined ? null : `${name}: ${first.get(name)}\n  in the other run: ${second.get(name)}`;
}

function observe(scenario: ResolvedScenario): Map<string, string> {
  const simulation = simulate(scenario);
  const results = new Map<string, string>();
  for (const { name, value, denominator } of simulation.summary().metrics ?? [])
    results.set(
      `metric "${name}"`,
      `${value}${denominator === undefined ? '' : `, denominator ${denominator}`}`,
    );
  for (const { name, violated, breaches } of simulation.checker.invariants) {
    if (!scenario.invariants?.some((use) => use.name === name)) continue;
    const first = violated === 0 ? '' : `, the first at ${breaches[0].atUs} µs (${breaches[0].what})`;
    results.set(`invariant "${name}"`, `${violated} violations${first}`);
  }
  return results;
}
