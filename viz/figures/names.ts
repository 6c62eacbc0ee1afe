/** The names of tariffs, proposals and metrics in sentences and tables. */
import type { VoteRecord } from '../../sim/aggregate/records.ts';
import { labelOfTariff, FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';

const LIST = new Intl.ListFormat('en-GB');

/** Returns `today's tariff`, or another tariff's name in quotation marks. */
export function quoteTariff(name: string): string {
  return name === FIRST_TARIFF ? "today's tariff" : `“${name}”`;
}

/** Returns a metric's name for readers, who do not know that results call today's tariff `first`. */
export function labelOfMetric(name: string): string {
  return name.replace(
    new RegExp(`(?<=^|: )adopted ${FIRST_TARIFF}(?=,|$)`),
    `kept ${labelOfTariff(FIRST_TARIFF)}`,
  );
}

/** Removes the number from the name of a recurring proposal or of its tariff. */
export function unnumbered(name: string, votes: readonly VoteRecord[]): string {
  const stem = name.replace(/-\d+$/, '');
  return votes.some(({ proposal }) => proposal === stem) ? stem : name;
}

/** Joins up to `most` items, and counts the rest. */
export function listSome(items: readonly string[], most = 4): string {
  return LIST.format(
    items.length > most ? [...items.slice(0, most - 1), `${items.length - most + 1} more`] : items,
  );
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function uncapitalize(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
