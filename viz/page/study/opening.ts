/** The opening of a page: what happened and why, and then its warnings. */
import { labelOpening, type Opening } from '../../figures/aggregate-summary.ts';
import { counted } from '../../figures/chart.ts';
import { PERSONAL_DATA } from '../../words/personal-data.ts';
import { element } from '../elements.ts';
import { listOf, type Content } from './parts.ts';

/** Several sentences under "Also" form a list. The others form a paragraph. */
export function openingOf(opening: Opening<Content>): HTMLElement {
  const rows = labelOpening(opening).flatMap(([label, items]) => [
    element('dt', '', label),
    element(
      'dd',
      '',
      ...(items === opening.also && items.length > 1 ? [listOf(items)] : items.flatMap((one) => [one, ' '])),
    ),
  ]);
  const list = element('dl', 'card opening', ...rows);
  list.dataset['test'] = 'opening';
  return list;
}

/** Returns nothing without warnings. */
export function foldedWarnings(warnings: readonly string[], where = '', isOpen = false): HTMLElement[] {
  const summary = element('summary', '', `${counted(warnings.length, 'warning')} ${where}`.trim());
  const details = element('details', 'warnings', summary, listOf(warnings, 'notes'));
  details.open = isOpen;
  return warnings.length === 0 ? [] : [details];
}

export function personalDataNotice(isPersonal: boolean): HTMLElement[] {
  const notice = element('p', 'notes', PERSONAL_DATA);
  notice.dataset['test'] = 'personal-data';
  return isPersonal ? [notice] : [];
}
