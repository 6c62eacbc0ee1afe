/** Reads the markers of a bank statement: the cells that state a row's direction and its status. */
import { DataError, quoted } from '../../formats/csv/data-error.ts';
import type { Layout } from './bank-columns.ts';

/** The meanings of each kind of marker. Only a row with the `good` meaning can be a payment. */
const MEANINGS = {
  direction: { good: 'incoming', bad: 'outgoing' },
  status: { good: 'completed', bad: 'pending' },
} as const;

const WORDS = {
  incoming: /^(c|cr|crdt|cr[eé]dit|in|incoming|deposit|h|haben|eingang|bij)$/i,
  outgoing: /^(d|dr|dbit|d[eé]bit|debet|out|outgoing|withdrawal|s|soll|ausgang|af)$/i,
  completed: /^(completed|booked|posted|(umsatz )?gebucht)$/i,
  pending: /(?<!\p{L})(pending|declined|reverted|failed|cancell?ed|vorgemerkt|storniert|en attente)/iu,
};

/** The values whose meaning the treasurer has stated. */
type MarkerValues = { [Meaning in keyof typeof WORDS]?: string[] | undefined };

interface Marker {
  /** True if the row is outgoing, or not completed. */
  readonly isExcluded: boolean;
  readonly doubts: readonly string[];
}

function includes(values: readonly string[] | undefined, cell: string): boolean {
  const keyOf = (text: string): string => text.normalize('NFKC').trim().toLowerCase();
  return values !== undefined && values.some((value) => keyOf(value) === keyOf(cell));
}

/** Adds the options' values to the saved ones, which they override. Throws DataError. */
export function mergeMarkerValues({ columns, rule }: Layout, options: MarkerValues): MarkerValues {
  const merged: MarkerValues = {};
  for (const [role, { good, bad }] of Object.entries(MEANINGS)) {
    const given = [...(options[good] ?? []), ...(options[bad] ?? [])];
    if (given.length > 0 && !columns.some((column) => column.role === role))
      throw new DataError(0, `--${good} and --${bad} need a ${role} column; name it with --${role}-column`);
    for (const meaning of [good, bad]) {
      const saved = (rule?.[meaning] ?? []).filter((value) => !includes(given, value));
      merged[meaning] = [...saved, ...(options[meaning] ?? [])];
    }
    const both = merged[good]!.find((value) => includes(merged[bad], value));
    if (both !== undefined)
      throw new DataError(0, `${quoted(both)} is listed as both ${good} and ${bad}; keep one`);
  }
  return merged;
}

export function createMarkerReader(
  kind: keyof typeof MEANINGS,
  { columns }: Layout,
  stated: MarkerValues,
): (cells: readonly string[]) => Marker {
  const { good, bad } = MEANINGS[kind];
  const isBad = (cell: string): boolean => includes(stated[bad], cell) || WORDS[bad].test(cell);
  // Some banks fill in the status only while a row is pending.
  const isBlankGood = columns.map(({ values }) => kind === 'status' && values.every(isBad));
  return (cells) => {
    const doubts: string[] = [];
    for (const [i, { role, label }] of columns.entries()) {
      const cell = cells[i].normalize('NFKC');
      if (includes(stated[good], cell)) continue;
      if (role === kind) {
        if (isBad(cell)) return { isExcluded: true, doubts: [] };
        if (cell === '' ? !isBlankGood[i] : !WORDS[good].test(cell))
          doubts.push(
            `${quoted(cell)} under ${quoted(label)} is an unknown ${kind}; give it to --${good} or --${bad}`,
          );
      } else if ((role === null || role === 'ignore' || role === 'text') && WORDS[bad].test(cell)) {
        // The treasurer may have overlooked this column when confirming the layout.
        doubts.push(
          `${quoted(cell)} under ${quoted(label)} may mean ${bad}; if so, add --${kind}-column ${i + 1}`,
        );
      }
    }
    return { isExcluded: false, doubts };
  };
}
