/** The format of the tables on the board's page that have a row for each tariff. */
import { MIN_MEMBERS } from '../../sim/aggregate/bill-dependents.ts';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import { capitalize, quoteTariff } from './names.ts';

export const WITHHELD = 'withheld';

export interface BoardTable {
  readonly title: string;
  /** Says what the figures rest on. */
  readonly lead: string;
  /** The titles of the columns after the tariff's. */
  readonly header: readonly string[];
  readonly rows: readonly BoardRow[];
  readonly notes: readonly string[];
}

export interface BoardRow {
  readonly name: string;
  /** A second line below the name, or empty. */
  readonly detail: string;
  readonly cells: readonly string[];
}

export function nameRow(tariff: string): string {
  return tariff === FIRST_TARIFF ? capitalize(quoteTariff(tariff)) : tariff;
}

export function explainWithheldCells(rows: readonly BoardRow[]): string[] {
  if (!rows.some(({ cells }) => cells.includes(WITHHELD))) return [];
  return [`Figures are withheld where they could reveal those of fewer than ${MIN_MEMBERS} members.`];
}
