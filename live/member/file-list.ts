/** The member's list of files: its entries, their order and the search. */
import { pathOf } from '../client/file-paths.ts';
import { MAX_NAME_BYTES, recordOf, type RecordedPod } from '../client/pod-records.ts';
import type { KnownPod } from '../client/pod-responses.ts';
import { element, field, note, paged, stack } from './elements.ts';
import type { Session } from './session.ts';
import { counted } from './wording.ts';

/**
 * With more files than this, the browser stops copying names from the hosts' list for the recovery file, because its
 * storage is small.
 */
const MAX_RECORDED_FILES = 100;
const MIN_SEARCHED_FILES = 5;

export interface FileEntry {
  readonly pod: RecordedPod;
  listed: Pick<KnownPod, 'file' | 'contents'>;
}

const titleOf = ({ pod, listed }: FileEntry): string => pathOf(listed.file) ?? pod.name;

/** Returns unfinished uploads first, then files without a folder, then the others, each in the order of their paths. */
export function listEntries(session: Session, known: readonly KnownPod[]): FileEntry[] {
  const entries = new Map<number, FileEntry>();
  for (const pod of updateRecords(session, known))
    if (pod.goneWallUs === 0) entries.set(pod.number, { pod, listed: { contents: 'unknown' } });
  for (const listed of known) {
    const { number, policy } = listed;
    if (policy !== null)
      entries.set(number, {
        pod: entries.get(number)?.pod ?? recordOf(`pod-${number}`, policy, true),
        listed,
      });
  }
  const collator = new Intl.Collator(undefined, { numeric: true });
  const rankOf = ({ listed }: FileEntry): number => (listed.contents ? 0 : listed.file?.folder ? 2 : 1);
  return [...entries.values()].sort(
    (one, other) => rankOf(one) - rankOf(other) || collator.compare(titleOf(one), titleOf(other)),
  );
}

function updateRecords({ owner, records }: Session, known: readonly KnownPod[]): readonly RecordedPod[] {
  const recorded = new Set(records.pods.map(({ number }) => number));
  const deleted = records.heed(
    known.filter(({ number }) => known.length <= MAX_RECORDED_FILES || recorded.has(number)),
  );
  const files = new Map(known.map(({ number, file }) => [number, file]));
  for (const { name, number, goneWallUs } of records.pods) {
    // A file that another device has deleted gives up its name.
    if (deleted.has(number) && goneWallUs === 0)
      records.update(number, { goneWallUs: owner.nowMs() * 1_000 });
    const given = pathOf(files.get(number))?.normalize() ?? name;
    if (given !== name && Buffer.byteLength(given) <= MAX_NAME_BYTES && !records.living(given))
      records.update(number, { name: given });
  }
  return records.pods;
}

export function showEntries(
  entries: readonly FileEntry[],
  showEntry: (entry: FileEntry) => HTMLElement,
): HTMLElement {
  if (entries.length < MIN_SEARCHED_FILES) return stack(...entries.map(showEntry));
  // A card keeps its state, such as a running download, while a search hides it.
  const cards = new Map<FileEntry, HTMLElement>();
  const cardOf = (entry: FileEntry): HTMLElement => {
    if (!cards.has(entry)) cards.set(entry, stack(showEntry(entry)));
    return cards.get(entry)!;
  };
  const count = Object.assign(note(''), { role: 'status' });
  const results = stack();
  const search = (): void => {
    const words = simplify(input.value).split(/\s+/);
    const found = entries.filter((entry) => words.every((word) => simplify(titleOf(entry)).includes(word)));
    const total = counted(entries.length, 'file');
    count.textContent = input.value === '' ? total : `Found ${found.length.toLocaleString('en')} of ${total}`;
    results.replaceChildren(paged(found, cardOf));
  };
  const input = element('input', { type: 'search', oninput: search });
  search();
  return stack(field('Search by name or folder', input), count, results);
}

/** Removes case and accents. */
function simplify(text: string): string {
  return text
    .normalize('NFKD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase();
}
