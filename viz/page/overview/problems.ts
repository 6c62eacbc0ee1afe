/** Shows the diagnosis of the node that serves a live dashboard, in place of a recorded run's overview. */
import { element } from '../elements.ts';

const POLL_MS = 5_000;

interface Problem {
  readonly severity: string;
  readonly message: string;
  readonly remedy: string;
}

const UNKNOWN: Problem = {
  severity: 'warning',
  message: "The cluster's state is unknown.",
  remedy: 'The node does not answer, or your session has ended.',
};

export async function followProblems(root: HTMLElement, signal: AbortSignal): Promise<void> {
  const panel = root.querySelector<HTMLElement>('.overview')!;
  Object.assign(panel, { ariaLabel: 'Problems', ariaLive: 'polite', tabIndex: 0, hidden: false });
  panel.classList.add('diagnosis');
  panel.textContent = 'Checking for problems…';
  while (!signal.aborted) {
    const problems = await fetch('problems', { signal: AbortSignal.timeout(3 * POLL_MS) })
      .then((response) => (response.ok ? (response.json() as Promise<Problem[]>) : [UNKNOWN]))
      .catch(() => [UNKNOWN]);
    const rows = problems.flatMap(({ severity, message, remedy }) => [
      element('dt', `is-${severity}`, severity === 'error' ? 'Error' : 'Warning'),
      element('dd', '', element('strong', '', ...withCode(message)), ' ', ...withCode(remedy)),
    ]);
    const list = rows.length === 0 ? element('p', '', 'No problems found.') : element('dl', '', ...rows);
    // Redrawing would clear the selection of an operator who is copying a command.
    if (list.textContent !== panel.textContent) panel.replaceChildren(list);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function withCode(text: string): (string | HTMLElement)[] {
  const parts = text.replace(/: (watershed .*)$/, ': `$1`').split('`');
  return parts.map((part, i) => (i % 2 === 0 ? part : element('code', '', part)));
}
