/** The bar that offers to crash the selected node or cluster, or to cut the selected link, at the current time. */
import { writeDuration } from '../../../formats/write-quantities.ts';
import { formatClock } from '../../words/clock.ts';
import type { Dashboard } from '../app/dashboard.ts';
import { buttonOf, element } from '../elements.ts';
import type { Subject } from '../store.ts';
import { placeNear } from './place-near.ts';

type Fault = Readonly<Record<string, unknown>>;

const DURATIONS = ['10s', '30s', '2min', '10min'];
/** Faults start at a multiple of this, which is the precision of the displayed clock. */
const GRAIN_US = 100_000;

export class FaultBar {
  readonly root = element('section', 'fault-bar');
  private readonly button = buttonOf('primary', { test: 'add-fault' });
  private readonly duration = element('select', '');
  /** The dashboard in which the user last selected something. */
  private dashboard: Dashboard | null = null;

  constructor(onFault: (fault: Fault) => void) {
    const { root, button, duration } = this;
    root.hidden = true;
    root.setAttribute('aria-label', 'Add a fault');
    duration.append(
      ...DURATIONS.map((text) => new Option(`for ${text}`, text)),
      new Option('until the end', ''),
    );
    duration.value = '30s';
    duration.setAttribute('aria-label', 'Duration of the fault');
    const dismiss = buttonOf('', {}, 'Cancel');
    dismiss.addEventListener('click', () => this.deselect());
    button.addEventListener('click', () => {
      const { effect } = actionOn(this.dashboard!.store.selection)!;
      const fault = {
        at: writeDuration(this.atUs),
        ...(duration.value === '' ? {} : { for: duration.value }),
        ...effect,
      };
      this.deselect();
      onFault(fault);
    });
    root.append(button, duration, dismiss);
    // The map is redrawn after the resize event, so wait for the next frame.
    window.addEventListener('resize', () => requestAnimationFrame(() => setTimeout(() => this.render())));
  }

  follow(dashboard: Dashboard): void {
    const { store } = dashboard;
    store.onChange((changed) => {
      if (changed.has('selection') && store.selection !== null) this.dashboard = dashboard;
      if (dashboard === this.dashboard) this.render();
    });
  }

  /** Hides the bar until the next selection. */
  forget(): void {
    this.dashboard = null;
    this.render();
  }

  /** The current time. A fault must start before the run ends. */
  private get atUs(): number {
    const { positionUs, header } = this.dashboard!.store;
    return Math.floor(Math.min(positionUs, header.durationUs - 1) / GRAIN_US) * GRAIN_US;
  }

  private deselect(): void {
    this.dashboard?.store.select(null);
    this.forget();
  }

  private render(): void {
    const subject = this.dashboard?.store.selection ?? null;
    const action = actionOn(subject);
    this.root.hidden = action === null;
    if (action === null) return;
    this.button.textContent = `${action.label} at ${formatClock(this.atUs, true)}`;
    placeNear(this.root, this.dashboard!.root, subject!);
  }
}

function actionOn(subject: Subject | null): { label: string; effect: Fault } | null {
  if (subject?.kind === 'node') return { label: `Crash ${subject.name}`, effect: { crash: subject.name } };
  if (subject?.kind === 'cluster')
    return { label: `Crash all nodes of ${subject.name}`, effect: { crash: subject.name } };
  if (subject?.kind !== 'link') return null;
  const between = subject.name.split('|');
  return { label: `Cut the link between ${between.join(' and ')}`, effect: { cut: { between } } };
}
