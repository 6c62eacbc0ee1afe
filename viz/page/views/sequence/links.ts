import type { SequenceSubject } from '../../../data/sequence/sequence.ts';
import { buttonOf, element } from '../../elements.ts';
import type { Store } from '../../store.ts';

const listed = new WeakMap<Store, Promise<readonly SequenceSubject[]>>();

/** Returns the run's violations, votes and deletions. The list is empty if the server does not respond. */
export function subjectsOf(store: Store): Promise<readonly SequenceSubject[]> {
  const subjects =
    listed.get(store) ??
    store.source.get<SequenceSubject[]>('sequence/subjects').catch(() => {
      listed.delete(store);
      return [];
    });
  listed.set(store, subjects);
  return subjects;
}

/** Shows buttons above the inspector that open the sequence charts of the selection. */
export function linkSequences(store: Store, root: HTMLElement): void {
  if (store.isLive) return;
  const links = element('div', 'sequence-links');
  root.querySelector('.side > .back')!.after(links);
  const draw = async (): Promise<void> => {
    const { selection } = store;
    const charts = await chartsOf(store);
    if (selection !== store.selection) return;
    links.replaceChildren(
      ...charts.map(({ of, title }) => {
        const button = buttonOf('', { test: 'open-sequence', of }, title);
        button.addEventListener('click', () => {
          store.setOptions({ of });
          store.showView('sequence');
          // On a phone, the inspector is below the view.
          root.querySelector('.view')!.scrollIntoView({ block: 'nearest' });
        });
        return button;
      }),
    );
  };
  store.onChange((changed) => {
    if (changed.has('selection')) void draw();
  });
}

async function chartsOf(store: Store): Promise<SequenceSubject[]> {
  if (store.selection === null) return [];
  const { kind, name } = store.selection;
  const of = `${kind}:${name}`;
  if (kind === 'proposal') return [{ of, title: 'Sequence chart of the vote' }];
  if (kind === 'violation') return [{ of, title: 'Sequence chart of the violation' }];
  if (kind === 'pod-request') return [{ of, title: 'Sequence chart' }];
  if (kind === 'pod') {
    const deletion = (await subjectsOf(store)).find((one) => one.of === `deletion:${name}`);
    return deletion === undefined ? [] : [{ ...deletion, title: 'Sequence chart of the deletion' }];
  }
  if (kind !== 'request') return [];
  const { breaches = [] } = (store.summary ?? {}) as { breaches?: readonly { request?: string }[] };
  const index = breaches.findIndex(({ request }) => request === name);
  const violation = { of: `violation:${index + 1}`, title: 'Sequence chart of the violation' };
  return [{ of, title: 'Sequence chart' }, ...(index < 0 ? [] : [violation])];
}
