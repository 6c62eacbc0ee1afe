/** Shows the diagnosis of a running cluster or federation, in place of a recorded run's overview. */
import { groupByCause, type Finding } from '../../../formats/problem-groups.ts';
import { element } from '../elements.ts';

const POLL_MS = 5_000;

const UNKNOWN: Finding = {
  severity: 'warning',
  message: "The cluster's state is unknown.",
  remedy: 'The server does not answer, or your session has ended.',
};

export async function followProblems(root: HTMLElement, signal: AbortSignal): Promise<void> {
  const panel = root.querySelector<HTMLElement>('.overview')!;
  Object.assign(panel, { ariaLabel: 'Problems', ariaLive: 'polite', tabIndex: 0, hidden: false });
  panel.classList.add('diagnosis');
  panel.textContent = 'Checking for problems…';
  while (!signal.aborted) {
    const problems = await fetch('problems', { signal: AbortSignal.timeout(3 * POLL_MS) })
      .then((response) => (response.ok ? (response.json() as Promise<Finding[]>) : [UNKNOWN]))
      .catch(() => [UNKNOWN]);
    const rows = groupByCause(problems).flatMap(({ severity, message, effects, remedy }) => [
      element('dt', `is-${severity}`, severity === 'error' ? 'Error' : 'Warning'),
      element(
        'dd',
        '',
        element('strong', '', ...withCode(message)),
        listEffects(effects),
        ...withCode(remedy),
      ),
    ]);
    const list = rows.length === 0 ? element('p', '', 'No problems found.') : element('dl', '', ...rows);
    // Redrawing would clear the selection of an operator who is copying a command.
    if (list.textContent !== panel.textContent) panel.replaceChildren(list);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function listEffects(effects: readonly string[]): string | HTMLElement {
  if (effects.length === 0) return ' ';
  return element('ul', '', ...effects.map((effect) => element('li', '', ...withCode(effect))));
}

function withCode(text: string): (string | HTMLElement)[] {
  const parts = text.replace(/: (watershed .*)$/, ': `$1`').split('`');
  return parts.map((part, i) => (i % 2 === 0 ? part : element('code', '', part)));
}
