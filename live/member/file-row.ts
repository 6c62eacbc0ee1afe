/** One line of the file list. */
import { usedBytesOf } from '../client/pod-library.ts';
import { element, type Child } from './elements.ts';
import { WARNINGS } from './file-states.ts';
import { isFolder, type Row } from './file-tree.ts';
import { formatDate } from './wording.ts';
import { formatBytes, counted, formatNumber } from '../../formats/quantity-text.ts';

const SVG = 'http://www.w3.org/2000/svg';
const ICONS = {
  folder: 'M3 5h6l2 3h10v11H3z',
  file: 'M6 3h8l4 4v14H6zM14 3v4h4',
  download: 'M12 4v11M7 11l5 5 5-5M5 20h14',
  delete: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  refresh: 'M19 9a7.5 7.5 0 1 0 0 6M19 4v5h-5',
  close: 'M6 6l12 12M18 6L6 18',
};

interface RowView {
  readonly isSelected: boolean;
  readonly details: HTMLElement | undefined;
  readonly onSelect: (isSelected: boolean) => void;
  readonly onOpen: () => void;
  readonly onDownload: () => void;
  readonly onDelete: () => void;
}

/** Each control has an ID, by which it gets the focus back when the list is redrawn. */
export function showRow(row: Row, view: RowView): HTMLElement {
  const { name, pods } = row;
  const kind = isFolder(row) ? 'folder' : 'file';
  const id = `${kind}-${encodeURIComponent(row.key)}`;
  const title = isFolder(row) ? `folder ${name}` : name;
  const box: HTMLInputElement = element('input', {
    id: `select-${id}`,
    type: 'checkbox',
    ariaLabel: `Select ${title}`,
    checked: view.isSelected,
    onchange: () => view.onSelect(box.checked),
  });
  const opener = element(
    'button',
    {
      id,
      className: 'name',
      title: name,
      ariaLabel: title,
      ariaExpanded: isFolder(row) ? null : String(view.details !== undefined),
      // The second click of a double click would open whatever the first has put under the pointer.
      onclick: ({ detail }) => {
        if (detail <= 1) view.onOpen();
      },
    },
    icon(kind),
    // The end of a long name stays visible, because it tells numbered files apart.
    ...splitName(name).map((part) => element('span', {}, part)),
  );
  const line = element(
    'div',
    { className: 'line' },
    element('label', {}, box),
    opener,
    showWarning(row) || showSharedMark(row),
    element('span', { className: 'note date' }, isFolder(row) ? counted(pods.length, 'file') : dateOf(row)),
    element('span', { className: 'note size' }, formatBytes(usedBytesOf(pods))),
    Object.assign(iconButton('download', `Download ${title}`, view.onDownload), { id: `download-${id}` }),
    Object.assign(iconButton('delete', `Delete ${title}`, view.onDelete), { id: `delete-${id}` }),
  );
  return element('li', {}, line, view.details ?? false);
}

export function iconButton(name: keyof typeof ICONS, label: string, onclick: () => void): HTMLElement {
  return element('button', { className: 'icon', ariaLabel: label, title: label, onclick }, icon(name));
}

function icon(name: keyof typeof ICONS): Node {
  const picture = document.createElementNS(SVG, 'svg');
  picture.setAttribute('viewBox', '0 0 24 24');
  picture.classList.add(name);
  picture.ariaHidden = 'true';
  picture.appendChild(document.createElementNS(SVG, 'path')).setAttribute('d', ICONS[name]);
  return picture;
}

/** Splits only before ASCII characters, so that it cannot break up a letter or an emoji. */
/** Never splits a word, because assistive tools read the parts as separate words. */
function splitName(name: string): string[] {
  const at = name.search(/(?:(?<![\p{L}\p{M}\p{N}])|(?![\p{L}\p{N}]))[ -~]{0,12}$/u);
  return [name.slice(0, at), name.slice(at)];
}

function dateOf({ pods: [{ file, versions }] }: Row): string {
  const wallUs = file?.modifiedMs === undefined ? versions.at(-1)?.wallUs : file.modifiedMs * 1_000;
  return wallUs === undefined ? '' : formatDate(wallUs);
}

function showSharedMark(row: Row): Child {
  const count = row.pods.filter(({ isShared }) => isShared).length;
  return (
    count > 0 &&
    element('span', { className: 'shared' }, isFolder(row) ? `${formatNumber(count)} shared` : 'shared')
  );
}

/** A folder shows the most serious state of its files. */
function showWarning(row: Row): Child {
  for (const [state, { label }] of WARNINGS) {
    const count = row.pods.filter((pod) => pod.state === state).length;
    if (count > 0)
      return element(
        'span',
        { className: 'warning' },
        isFolder(row) ? `${formatNumber(count)} ${label}` : label,
      );
  }
  return false;
}
