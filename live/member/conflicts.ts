/** The files that were not uploaded because their names are taken. They stay on the page until the member decides. */
import { counted } from '../../formats/quantity-text.ts';
import type { Conflict } from '../client/folder-upload.ts';
import { button, element, note, paged, paragraph, stack } from './elements.ts';
import { describeVersion } from './wording.ts';

interface Choices {
  keepBoth(chosen: readonly Conflict[]): void;
  replace(chosen: readonly Conflict[]): void;
  discard(): void;
}

export function showConflicts(conflicts: readonly Conflict[], choices: Choices): HTMLElement {
  const offer = (chosen: readonly Conflict[], keep: string, replace: string): HTMLElement =>
    element(
      'div',
      { className: 'buttons' },
      button(keep, () => choices.keepBoth(chosen)),
      element(
        'button',
        { className: 'danger', onclick: () => mayReplace(chosen) && choices.replace(chosen) },
        replace,
      ),
    );
  const showConflict = (conflict: Conflict): HTMLElement => {
    const { path, local, stored } = conflict;
    return element(
      'div',
      { className: 'conflict', role: 'group', ariaLabel: path },
      element('strong', {}, path),
      ...stored.map((one) =>
        note(`Stored: ${describeVersion(one)}${one.modifiedMs > local.modifiedMs ? ' (newer)' : ''}`),
      ),
      note(`On this device: ${describeVersion(local)}`),
      isShared(conflict) && note('The stored file is shared.'),
      offer([conflict], 'Keep both', 'Replace'),
    );
  };
  return stack(
    paragraph('Not uploaded, because a different file is stored under the same name:'),
    conflicts.length > 1 && offer(conflicts, 'Keep both for all', 'Replace all'),
    paged(conflicts, showConflict),
    button('Do not upload', () => choices.discard()),
  );
}

function isShared({ pods }: Conflict): boolean {
  return pods.some((pod) => pod.isShared);
}

function mayReplace(chosen: readonly Conflict[]): boolean {
  const newer = chosen.filter(({ local, stored }) => stored.some((one) => one.modifiedMs > local.modifiedMs));
  const shared = chosen.filter(isShared);
  const sentences = [
    `Replace ${counted(chosen.length, 'stored file')}?`,
    newer.length > 0 && `You would lose ${counted(newer.length, 'newer file')}.`,
    shared.length > 0 && `The readers of ${counted(shared.length, 'shared file')} will get the new contents.`,
    'This cannot be undone.',
  ];
  return confirm(sentences.filter(Boolean).join(' '));
}
