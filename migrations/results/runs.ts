/** Converts the records of earlier releases' runs. Those of releases up to 0.2.0 had sentences in place of reason codes. */
import { CURRENCY } from '../../formats/default-tariff.ts';
import type { BillRecord } from '../../sim/aggregate/bill-comparison.ts';
import type { TariffChoice } from '../../sim/aggregate/tariff-choices.ts';
import type { Fact, RequestTraceStep } from '../../sim/record/frame.ts';
import { todaysPricesOf } from '../../sim/scenario/aggregate/todays-prices.ts';
import { freeEconomy } from '../../sim/scenario/economy/resolve-economy.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import {
  because,
  codeOf,
  explain,
  reasonField,
  codeField,
  type Reason,
  type CodedReason,
} from '../../core/wording/reason.ts';
import { readReason } from '../../core/wording/reason-shape.ts';
import { upgradeReason } from './reasons.ts';
import type { Measurement } from '../../sim/study/metric.ts';

interface Trace {
  readonly detail: string;
  readonly reason?: CodedReason;
  readonly steps: readonly RequestTraceStep[];
}

/** Aggregate runs of releases up to 0.3.0 have neither cohorts nor the metric that came with them. */
export function hasCohorts({
  measurements = [],
}: {
  readonly measurements?: readonly Measurement[];
}): boolean {
  return measurements.some(({ metric }) => metric.name === 'demand met, %');
}

/**
 * Runs of 0.6.0 did not count the members who pay less at today's use. The count after the response is the same if no
 * member of a cohort responds. They also recorded prepaid tokens only in the scenario.
 */
export function upgradeTariffChoice(choice: TariffChoice, scenario: ResolvedScenario): TariffChoice {
  const upgradeCohort = (cohort: BillRecord): BillRecord => {
    const { payLessAtSameUse = cohort.responding === 0 ? cohort.payLess : null } =
      cohort as Partial<BillRecord>;
    return { ...cohort, payLessAtSameUse };
  };
  const { prepaidTokens } =
    scenario.clusters.find(({ name }) => name === choice.cluster)!.economy ?? freeEconomy(CURRENCY);
  return {
    ...choice,
    today: { ...choice.today, prepaidTokens: todaysPricesOf(scenario, choice.cluster).prepaidTokens },
    tariffs: choice.tariffs.map((one) => ({
      ...one,
      prepaidTokens,
      cohorts: one.cohorts.map(upgradeCohort),
    })),
  };
}

export function upgradeTrace<S extends Trace>(trace: S): S {
  const steps = trace.steps.map((step) => ({ ...step, struck: step.struck.map(upgradeCandidate) }));
  if (trace.reason !== undefined) return { ...trace, steps };
  const reason = upgradeReason(readReason(trace.detail));
  return { ...trace, steps, detail: explain(reason), ...reasonField(reason) };
}

function upgradeCandidate<C extends { reason: string; code?: string }>(candidate: C): C {
  if (candidate.code !== undefined) return candidate;
  const reason = upgradeReason(candidate.reason);
  return { ...candidate, reason: explain(reason), ...codeField(reason) };
}

export function upgradeFact(fact: Fact): Fact {
  if (fact.reason !== undefined) return fact;
  // The text of a `down` fact names the scenario's faults, and is not the core's.
  if (fact.what === 'down') return { isWiped: /\bwipe /.test(fact.why), ...fact };
  const others = fact.others.map((other) => {
    const reason = upgradeReason(other.reason);
    const code = fact.what === 'pod-placed' ? codeOf(reason)?.replace('placed-', '') : undefined;
    return { ...(code !== undefined && { code }), ...other, reason: explain(reason) };
  });
  const reason = reasonOfFact(fact);
  return { ...fact, others, why: explain(reason), ...reasonField(reason) };
}

function reasonOfFact({ sort, what, why }: Fact): Reason {
  // These texts quote the titles of proposals.
  if (sort === 'setting') return why;
  if (what === 'alone' && !why.includes(' ')) return because('only-of-type', why);
  if (sort !== 'model') return upgradeReason(why);
  const [, from, to, failure] = /^from (.+?) to (version \w+|none)(?:: (.*))?/.exec(why) ?? [];
  if (to !== undefined) return because('rolled-back', versionIn(from), versionIn(to), failure ?? '');
  const [, version, previous, cause] = /^(version \w+)(?: after (.+?))?: (.*)/.exec(why) ?? [];
  if (previous !== undefined) return because('version-switched', versionIn(version), previous, cause);
  if (version !== undefined) return because('about-version', versionIn(version), cause);
  const [, unfit] = /^(version \w+) does not fit /.exec(why) ?? [];
  return unfit === undefined ? upgradeReason(why) : because('version-exceeds-memory', versionIn(unfit));
}

function versionIn(text: string): Reason {
  return text.startsWith('version ') ? because('version', text.slice('version '.length)) : text;
}
