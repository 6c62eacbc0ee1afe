/** Writes CSV for tables, exports and the dashboard's downloads. */

export type Cell = string | number | boolean | null;

/** Formats an RFC 4180 CSV line. Text that a spreadsheet would treat as a formula gets a leading apostrophe. */
export function lineOf(cells: readonly Cell[], isExcel = false): string {
  return `${cells.map((cell) => cellOf(cell, isExcel)).join(isExcel ? ';' : ',')}\n`;
}

/** `isExcel` selects the dialect of Excel in locales with a decimal comma: `a;0,5` instead of `a,0.5`. */
export function csvOf(rows: readonly (readonly Cell[])[], isExcel = false): string {
  return rows.map((row) => lineOf(row, isExcel)).join('');
}

function cellOf(cell: Cell, isExcel: boolean): string {
  if (cell === null) return '';
  if (typeof cell !== 'string') return isExcel ? String(cell).replace('.', ',') : String(cell);
  const harmless = /^[=+\-@\t\r]/.test(cell) ? `'${cell}` : cell;
  const needsQuotes = /[",\r\n]/.test(harmless) || (isExcel && harmless.includes(';'));
  return needsQuotes ? `"${harmless.replaceAll('"', '""')}"` : harmless;
}

/** Excel reads a CSV file as UTF-8 only if it begins with this character. */
export const BYTE_ORDER_MARK = '\uFEFF';

/** Converts stored lines, whose cells have lost their types, to the dialect of Excel. */
export function forExcel(csv: string): string {
  // A doubled quote ends one match and begins the next, so quoted cells pass through unchanged.
  return csv.replace(/"[^"]*"|[^",\n]+|,/g, (token) => {
    if (token === ',') return ';';
    if (token.startsWith('"')) return token;
    if (token.includes(';')) return `"${token}"`;
    return /^-?\d+\.\d+(e[-+]\d+)?$/.test(token) ? token.replace('.', ',') : token;
  });
}
