/** The panel at the bottom of the Files tab. It shows the progress and results of actions, wherever the list is scrolled. */
import { element, note, problem, stack, type Child, type Show } from './elements.ts';
import { iconButton } from './file-row.ts';
import { whileBusy } from './transfers.ts';

type Kind = 'read' | 'write' | 'delete';

export class Tasks {
  readonly box = element('div', { className: 'tasks', ariaLive: 'polite' });
  private readonly running = new Map<HTMLElement, Kind>();
  private readonly finished = new Map<HTMLElement, Kind>();

  run(kind: Kind, act: (show: Show) => Promise<Child>): void {
    const hadFocus = this.box.contains(document.activeElement);
    // Earlier results, such as “is stored”, may no longer be true. A download keeps a change's problems.
    for (const [task, earlier] of this.finished) {
      const needsAttention = earlier !== 'read' && task.querySelector('.problem, button:not(.icon)') !== null;
      if (kind !== 'read' || !needsAttention) this.dismiss(task);
    }
    const content = stack(note('Please wait…'));
    const task = element('div', { className: 'task', tabIndex: -1 }, content);
    this.box.prepend(task);
    this.box.scrollTop = 0;
    if (hadFocus) task.focus({ preventScroll: true });
    // A deletion must not overtake a download, nor remove a file that an upload has found identical.
    const mustWait = [...this.running.values()].some((other) => (other === 'delete') !== (kind === 'delete'));
    this.running.set(task, kind);
    const start = async (): Promise<Child> =>
      mustWait
        ? problem('Wait until the running transfer or deletion has finished.')
        : act((progress) => content.replaceChildren(progress));
    void whileBusy(start)
      .catch(problem)
      .then((result) => {
        this.running.delete(task);
        if (result === false) return task.remove();
        this.finished.set(task, kind);
        content.replaceChildren(result);
        task.append(iconButton('close', 'Dismiss', () => this.dismiss(task)));
      });
  }

  /** Dismisses the results of all finished actions. */
  dismissResults(): void {
    for (const task of this.finished.keys()) this.dismiss(task);
  }

  private dismiss(task: HTMLElement): void {
    this.finished.delete(task);
    task.remove();
  }
}
