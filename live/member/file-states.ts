/** Wording for the state of a file, and for the gaps in a result (R6.1-13). */
import { isTemporary } from '../client/file-batch.ts';
import type { Gap } from '../client/pod-library.ts';
import type { FileState } from '../client/pod-listing.ts';
import { note, paged, problem, stack } from './elements.ts';
import { describeError } from './wording.ts';

/** The states that need the member's attention, with the most serious first. */
export const WARNINGS = new Map<FileState, { readonly label: string; readonly text: string }>([
  [
    'damaged',
    {
      label: 'damaged',
      text: 'Every available copy of this file is damaged. To repair it, upload the same file to this folder again.',
    },
  ],
  [
    'unreadable',
    {
      label: 'unreadable',
      text: 'No available computer has the key of this file. To repair it, upload the same file to this folder again.',
    },
  ],
  [
    'unavailable',
    {
      label: 'unavailable',
      text: 'Either this upload has not finished, or the computers that store the file do not answer.',
    },
  ],
  [
    'empty',
    {
      label: 'unfinished',
      text: 'This upload has not finished, so the file is not stored. Choose the file again to finish it.',
    },
  ],
  [
    'expired',
    { label: 'expired', text: 'The retention period of this file has ended, so it can no longer be read.' },
  ],
  [
    'concurrent',
    {
      label: 'in conflict',
      text: 'Different versions were stored at the same time. “Download” saves them all. To keep one, use “Replace contents” under “More”.',
    },
  ],
  [
    'unconfirmed',
    {
      label: 'unconfirmed',
      text: 'This may not be the latest version, because not every computer could confirm it.',
    },
  ],
]);

export function showGaps(summary: string, gaps: readonly Gap[]): HTMLElement {
  return stack(
    problem(gaps.some(({ error }) => isTemporary(error)) ? `${summary} Try again later.` : summary),
    paged(gaps, ({ path, error }) => note(`${path}: ${describeError(error)}`)),
  );
}
