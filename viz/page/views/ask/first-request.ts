import { buttonOf, element } from '../../elements.ts';
import type { Store } from '../../store.ts';

/** Says how to send a request, until a live federation has had one. */
export function drawFirstRequestHint(store: Store, root: HTMLElement): void {
  if (!store.isRunning) return;
  const button = buttonOf('', {}, 'Send a prompt');
  const command = element('code', '', 'watershed ask');
  const hint = element(
    'p',
    'first-request',
    'No requests yet. ',
    button,
    ' from this page, or run ',
    command,
    ' in a terminal.',
  );
  hint.dataset['test'] = 'first-request';
  hint.role = 'status';
  button.addEventListener('click', () => store.showView('ask'));
  root.querySelector('.panes')!.before(hint);
  const show = (): void => void (hint.hidden = (store.totals.at(-1) ?? 0) > 0 || store.view === 'ask');
  show();
  store.onChange(show);
}
