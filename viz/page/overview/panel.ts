import type { Warning, WarningType } from '../../../sim/base/warnings.ts';
import { ServerUnreachable } from '../source/source.ts';
import { element } from '../elements.ts';
import { chooseInitialTime } from '../initial-time.ts';
import { rovingFocus } from '../roving-focus.ts';
import type { Store } from '../store.ts';
import { gatherEvidence } from './evidence.ts';
import { composeOverview } from './overview.ts';
import type { Link, Phrase, Target } from '../sentence.ts';

/** Fills the overview below the header, and keeps the opening and the loaded data in the store. */
export async function drawOverview(store: Store, root: HTMLElement): Promise<void> {
  const panel = root.querySelector<HTMLElement>('.overview')!;
  const markLinks = rovingFocus(panel, 'a', ['ArrowLeft', 'ArrowRight']);
  const show = (rows: readonly (readonly [label: string, sentences: readonly Phrase[]])[]): void => {
    const items = rows
      .filter(([, sentences]) => sentences.length > 0)
      .flatMap(([label, sentences]) => [
        element('dt', '', label),
        element(
          'dd',
          '',
          ...sentences.flatMap((one) => [element('span', 'sentence', ...drawPhrase(store, one)), ' ']),
        ),
      ]);
    panel.replaceChildren(
      element('dl', '', ...items, ...(store.summary?.typedWarnings ?? []).flatMap(drawWarning)),
    );
    panel.hidden = items.length === 0;
    markLinks();
  };
  try {
    const evidence = await gatherEvidence(store);
    const { what, why, also, checks, opening } = composeOverview(evidence);
    store.opening = opening;
    store.decisions = evidence.decisions;
    store.failures = evidence.failures;
    show([
      ['What happened', [what]],
      ['Why', why],
      ['Also', also],
      ['Guarantees', [checks]],
    ]);
  } catch (error) {
    // The views can still show a run that has a damaged file.
    if (!(error instanceof ServerUnreachable)) show([['No overview', [[(error as Error).message]]]]);
  }
}

const WARNING_LABELS: Readonly<Record<WarningType, string>> = {
  note: 'Note',
  result: 'Found',
  invalid: 'Invalid',
};

function drawWarning({ type, text }: Warning): HTMLElement[] {
  const sentence = `${text[0].toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`;
  return [element('dt', 'is-warning', WARNING_LABELS[type]), element('dd', '', sentence)];
}

export function drawPhrase(store: Store, phrase: Phrase): (string | HTMLElement)[] {
  return phrase.map((part) => (typeof part === 'string' ? part : drawLink(store, part)));
}

/** Unlike a button, an anchor wraps with the text around it. */
function drawLink(store: Store, link: Link): HTMLElement {
  const anchor = element('a', '', link.text);
  anchor.href = '#';
  anchor.dataset['test'] = 'overview-link';
  anchor.dataset['link'] = link.subject?.kind ?? link.view ?? 'time';
  anchor.addEventListener('click', (event) => {
    event.preventDefault();
    store.clock.setPlaying(false);
    goTo(store, link);
  });
  return anchor;
}

export function goTo(store: Store, { view, atUs, subject, options }: Target): void {
  if (view !== undefined) store.showView(view);
  if (options !== undefined) store.setOptions(options);
  if (atUs !== undefined) store.moveTo(atUs);
  // The inspector would hide the list that a link to a view refers to.
  if (subject !== undefined || view !== undefined) store.select(subject ?? null);
}

/** Opens the view and time that the run is about. */
export function showInitialView(store: Store): void {
  goTo(store, { atUs: chooseInitialTime(store), ...store.opening });
}
