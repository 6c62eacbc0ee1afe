/** The options for statistics, which `run --seeds`, `compare` and `sweep` share. */
import { InvalidArgumentError, Option } from 'commander';
import type { IntervalMethod } from '../../sim/study/statistics.ts';
import { positiveNumber, type CliCommand } from '../terminal/command.ts';

export interface StatisticsOptions {
  readonly untilWidth?: { readonly metric: string; readonly width: number };
  readonly maxSeeds?: number;
  readonly intervals?: IntervalMethod;
}

/** `prefix` starts each description. */
export function addStatisticsOptions(command: CliCommand, prefix = ''): void {
  command
    .option(
      '--until-width <metric=n>',
      `${prefix}add seeds until every interval of this metric is at most n wide, e.g. answered=2`,
      parseWidth,
    )
    .option(
      '--max-seeds <n>',
      'with --until-width: stop at this number of seeds (default: 1000)',
      positiveNumber,
    )
    .addOption(
      new Option(
        '--intervals <method>',
        `${prefix}intervals for percentages; by default (auto), Student's t, but distribution-free (bounded) for rare events and for means near 0 or 100 %`,
      ).choices(['auto', 'bounded', 't']),
    );
}

function parseWidth(text: string): StatisticsOptions['untilWidth'] {
  const [, metric, number] = /^\s*(\S.*?)\s*=\s*(\d*\.?\d+(?:e-?\d{1,2})?)\s*%?$/.exec(text) ?? [];
  if (!(Number(number) > 0))
    throw new InvalidArgumentError(
      "Expected a metric and a width above 0 in the metric's unit, e.g. answered=2.5.",
    );
  return { metric, width: Number(number) };
}

export function parseGoal(text: string): number {
  const goal = Number(/^\s*(\d+(?:\.\d+)?)\s*%?\s*$/.exec(text)?.[1]);
  // A goal such as 0.99 is probably meant as a fraction.
  if (!(goal > 1 && goal <= 100))
    throw new InvalidArgumentError('Expected a percentage above 1% and up to 100%, e.g. 99.9%.');
  return goal;
}

/** Options that do not affect the results. A Redis URL may also contain a password. */
const PLACES = /^--(redis|jobs|out)(=|$)/;

/** Returns the arguments of this command, for `study.json`. */
export function recordCommand(words: readonly string[] = process.argv.slice(2)): string[] {
  return words.filter((word, i) => !PLACES.test(word) && PLACES.exec(words[i - 1] ?? '')?.[2] !== '');
}

/** Splits the value of `--metrics`. */
export function parseMetricFilter(show = ''): string[] {
  return show
    .split(',')
    .map((word) => word.trim())
    // A full name such as `answered, %` ends in a unit, which would match many other metrics.
    .reduce<string[]>(
      (words, word) =>
        /^(%.*|m?s|\w+\/s)$/.test(word) && words.length > 0
          ? words.with(-1, `${words.at(-1)}, ${word}`)
          : [...words, word],
      [],
    )
    .filter((word) => word !== '');
}
