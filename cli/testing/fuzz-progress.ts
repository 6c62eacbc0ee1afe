/** Says how long a campaign will take. */
import { availableParallelism } from 'node:os';
import type { Campaign } from '../../sim/fuzz/fuzz.ts';
import { counted } from '../../formats/quantity-text.ts';

/** The mean CPU time of a generated federation's seed, on a fast machine and on a slow one. */
const SEED_MS = [1_000, 4_500];

/** The first seeds are no basis for an estimate, because they include start-up and compilation. */
const MIN_MEASURED_SEEDS = 5;

/** Estimates the duration of a campaign on generated federations, before any seed has run. */
export function describePlan(seeds: number, jobs: number, minutes = Infinity): string {
  const rounds = Math.ceil(seeds / Math.min(jobs, availableParallelism()));
  const [least, most] = SEED_MS.map((ms) => formatEstimate(Math.min(rounds * ms, minutes * 60_000)));
  return (
    `Fuzzing ${counted(seeds, 'generated federation')} on ${counted(jobs, 'thread')} should take ` +
    `${least === most ? `about ${most}` : `${least} to ${most}`}.\n` +
    'Ctrl-C or --minutes stops early, and reports the finished seeds.'
  );
}

/** @param limitMs the time left until the campaign's time limit */
export function describeProgress(
  { seeds: done, findings }: Pick<Campaign, 'seeds' | 'findings'>,
  total: number,
  spentMs: number,
  limitMs: number,
): string {
  const found = findings.length === 0 ? 'nothing found' : `${findings.length} found`;
  const leftMs = Math.min((spentMs / done) * (total - done), limitMs);
  const estimate = done < MIN_MEASURED_SEEDS ? '' : `, about ${formatEstimate(leftMs)} left`;
  return `${done} of ${total} seeds, ${found}${estimate}`;
}

function formatEstimate(ms: number): string {
  if (ms < 100_000) return `${Math.max(1, Math.round(ms / 1_000))} s`;
  return ms < 6_000_000 ? `${Math.round(ms / 60_000)} min` : `${(ms / 3_600_000).toFixed(1)} h`;
}
