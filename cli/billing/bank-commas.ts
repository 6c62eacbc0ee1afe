/** Finds the amounts that an unquoted comma may have split into two cells of a bank statement. */
import type { CsvTable } from '../../formats/csv/csv.ts';
import { isAmount, LINE_BREAK, parseDay } from './bank-cells.ts';

const DECIMAL_COMMA = /^\D*\d+(\.\d{3})*,\d\d?\D*$/;
const THOUSANDS_COMMA = /^\D*[1-9]\d{0,2},\d{3}(\.\d\d?)?\D*$/;
const DECIMAL_POINT = /\d\.\d\d?\D*$/;
const ZERO_CENTS = /,00?$/;

/** Returns the amount that a cell and the next one form in the row's source text, if neither is quoted. */
export function joinAmount(source: string, cells: readonly string[], at: number): string | undefined {
  const joined = `${cells[at]},${cells.at(at + 1) ?? ''}`;
  const isOneAmount =
    (DECIMAL_COMMA.test(joined) || THOUSANDS_COMMA.test(joined)) &&
    isAmount(joined.replace(/ ?(CR|DR)$/i, '')) &&
    parseDay(cells[at]) === null &&
    !endsInWord(joined);
  return isOneAmount && source.includes(joined) ? joined : undefined;
}

/** Returns, for each row, the other amount that its amount and the next cell may form. */
export function findSplitAmounts(
  csv: string,
  { rows, delimiter, isJson }: CsvTable,
  column: number,
  decimal: 'point' | 'comma' | undefined,
): (string | undefined)[] {
  if (isJson || delimiter !== ',') return [];
  const lines = csv.split(LINE_BREAK);
  const withPoint = rows.filter(({ cells }) => DECIMAL_POINT.test(cells[column]));
  const usesPoint = decimal === 'point' || withPoint.length > 0;
  const isNextMoney = withPoint.some(({ cells }) => DECIMAL_POINT.test(cells.at(column + 1) ?? ''));
  return rows.map(({ line, cells }, i) => {
    const source = lines.slice(line - 1, (rows.at(i + 1)?.line ?? Infinity) - 1).join('\n');
    const joined = joinAmount(source, cells, column);
    if (joined === undefined || ZERO_CENTS.test(joined)) return undefined;
    // A decimal point in other rows speaks against 12,50, but not against 1,200.00, unless a balance follows the amount.
    return !usesPoint || (DECIMAL_POINT.test(joined) && !isNextMoney) ? joined : undefined;
  });
}

/** True for `12 May`, which `isAmount` takes for an amount in the currency MAY. */
function endsInWord(text: string): boolean {
  const word = /\b[a-z]{3}$/i.exec(text)?.[0].toUpperCase();
  return word !== undefined && !Intl.supportedValuesOf('currency').includes(word);
}
