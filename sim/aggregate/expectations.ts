/** Checks the success rates that a scenario expects: `okAtLeast`, and the `ok` of its service levels. */
import { sumOf } from '../base/arithmetic.ts';
import { describeLowSuccess, describeLowLevel, isInRegion, nameOfLevel } from '../base/success-rates.ts';
import type { ResolvedLevel, ResolvedScenario } from '../scenario/resolved.ts';
import type { Outages } from './fleet.ts';
import type { Period } from './serving.ts';

interface Judgement {
  /** The expectations that the run missed. */
  readonly misses: string[];
  /** Those that it could not check, because no request was sent. */
  readonly gaps: string[];
}

/** Judges a complete run. As at the message level, the warm-up counts. */
export function judgeSuccessRates(
  { expectations, clusters }: ResolvedScenario,
  periods: readonly Period[],
  outages: Outages,
): Judgement {
  const { okAtLeastPpm, levels = [] } = expectations;
  const judgement: Judgement = { misses: [], gaps: [] };
  if (okAtLeastPpm > 0) {
    const ppm = successPpm(periods, {}, () => true);
    if (ppm === null) judgement.gaps.push('okAtLeast cannot be checked, because no request was sent');
    else if (ppm < okAtLeastPpm) judgement.misses.push(describeLowSuccess(ppm, okAtLeastPpm));
  }
  for (const level of levels.filter((one) => one.okAtLeastPpm !== null)) {
    const names = clusters.filter(({ region }) => isInRegion(level, region)).map(({ name }) => name);
    const inPhase = periods.filter((one) => isInPhase(level, one, outages));
    const ppm = successPpm(inPhase, level, (name) => names.includes(name));
    if (ppm === null) judgement.gaps.push(`no request was sent (${nameOfLevel(level)})`);
    else if (ppm < level.okAtLeastPpm!) judgement.misses.push(describeLowLevel(ppm, level));
  }
  return judgement;
}

/** No fault starts or ends within a period, so each period lies in one phase. */
function isInPhase({ phase }: ResolvedLevel, { fromUs, untilUs }: Period, outages: Outages): boolean {
  if (phase === 'always') return true;
  if (phase === 'during') return outages.during(fromUs, untilUs).length > 0;
  const isAfterFault = outages.during(-1, untilUs).length > 0;
  return phase === 'before' ? !isAfterFault : isAfterFault && outages.during(fromUs, Infinity).length === 0;
}

/** Returns the share of the requests within a time range that were answered, or null if there were none. */
function successPpm(
  periods: readonly Period[],
  { fromUs = 0, untilUs = Infinity }: Pick<ResolvedLevel, 'fromUs' | 'untilUs'>,
  isCounted: (cluster: string) => boolean,
): number | null {
  const total = (field: 'sent' | 'answered'): number =>
    sumOf(periods, (period) => {
      const overlapUs = Math.max(0, Math.min(untilUs, period.untilUs) - Math.max(fromUs, period.fromUs));
      const requests = sumOf([...period.totals], ([{ name }, one]) => (isCounted(name) ? one[field] : 0));
      return (requests * overlapUs) / (period.untilUs - period.fromUs);
    });
  const sent = total('sent');
  // A queue loses a fraction of a request at any load, which must not fail an expectation of 100 %.
  const failed = Math.round(sent - total('answered'));
  return sent === 0 ? null : Math.max(0, Math.floor((1 - failed / sent) * 1_000_000));
}
