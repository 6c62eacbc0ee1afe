/** The panel that opens one run of a study: it asks the server to repeat the run, and shows the progress. */
import type { RerunState, Viewer } from '../../figures/rerun-state.ts';
import type { RunData, StudyData } from '../../figures/study-data.ts';
import { buttonOf, element } from '../elements.ts';
import type { Content } from './parts.ts';

const POLL_MS = 200;

/** Calls the server's API. Throws an error whose message can be shown to the user. */
export async function ask(path: string, method = 'GET'): Promise<unknown> {
  const response = await fetch(`api/${path}`, { method }).catch(() => {
    throw new Error('The server does not answer. Start watershed view again.');
  });
  const body: unknown = await response.json();
  if (!response.ok) throw new Error((body as { error: string }).error);
  return body;
}

export class RunPanel {
  readonly root = element('aside', 'run-panel');
  private readonly study: StudyData;
  /** Null in a report file, which has no server. */
  private readonly viewer: Viewer | null;
  private readonly status = element('div', '');
  private readonly button = buttonOf('action', { test: 'close-run' });
  /** The run that the panel shows. Each opening has its own object, so that a late answer can be ignored. */
  private shown: { readonly path: string; readonly opener: Element | null; isRunning: boolean } | null = null;

  constructor(study: StudyData, viewer: Viewer | null) {
    this.study = study;
    this.viewer = viewer;
    this.root.hidden = true;
    this.root.dataset['test'] = 'run-panel';
    this.root.setAttribute('aria-label', 'Selected run');
    this.status.setAttribute('role', 'status');
    this.button.addEventListener('click', () => this.close());
    document.addEventListener('keydown', ({ key }) => key === 'Escape' && this.close());
  }

  open(variant: string, { run, seed, digest, verdict }: Omit<RunData, 'values'>): void {
    const path = `reruns/${encodeURIComponent(run)}`;
    const shown = (this.shown = { path, opener: document.activeElement, isRunning: false });
    const details = element('p', 'muted', `Run ${run}, verdict ${verdict}, digest ${digest}`);
    this.root.replaceChildren(
      element('h2', '', `${variant}, seed ${seed}`),
      details,
      this.status,
      this.button,
    );
    this.root.hidden = false;
    if (this.study.missingScenarios !== undefined) this.say(this.study.missingScenarios);
    else if (this.viewer === null)
      this.say(
        'This file has only the results. To open the run, choose it in ',
        element('code', '', 'watershed view STUDY_FOLDER'),
        '.',
      );
    else if (this.viewer.obstacle !== null) this.say(this.viewer.obstacle);
    else this.rerun(shown, variant).catch((error: Error) => this.shown === shown && this.say(error.message));
    this.button.focus({ preventScroll: true });
  }

  private say(...content: Content[]): void {
    this.shown!.isRunning = false;
    this.status.replaceChildren(element('p', '', ...content));
    this.button.textContent = 'Close';
  }

  private close(): void {
    const { shown } = this;
    if (shown === null) return;
    // If the server has gone, there is nothing left to stop.
    if (shown.isRunning) ask(shown.path, 'DELETE').catch(() => undefined);
    this.shown = null;
    this.root.hidden = true;
    (shown.opener as HTMLElement | null)?.focus({ preventScroll: true });
  }

  private async rerun(shown: NonNullable<RunPanel['shown']>, variant: string): Promise<void> {
    const progress = element('progress', '');
    progress.setAttribute('aria-label', 'Simulated time');
    this.say('Repeating the run to record it …', progress);
    shown.isRunning = true;
    this.button.textContent = 'Stop';
    let state = (await ask(shown.path, 'PUT')) as RerunState;
    while (state.status === 'running' && this.shown === shown) {
      progress.value = state.share;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      state = (await ask(shown.path)) as RerunState;
    }
    if (this.shown !== shown) return;
    if (state.status !== 'done')
      return this.say(state.status === 'failed' ? `The run failed: ${state.reason}` : 'The run was stopped.');
    const link = element('a', '', state.isSame ? 'Open the run' : 'Open the different run anyway');
    // A recording does not contain the name of its variant, so the URL carries it.
    const url = new URL(state.url, location.href);
    url.searchParams.set('variant', variant);
    link.href = url.href;
    if (state.isSame) {
      this.say("The digest equals the study's. ", link);
      return location.assign(url);
    }
    const before = this.study.build;
    const now = this.viewer!.build;
    const cause =
      before === now
        ? 'The build is the same, so study.json was edited or an extension is not deterministic.'
        : `The study used build ${before}, and this is build ${now}. Install the study's build of Watershed ${this.study.version}, or repeat the study.`;
    this.say(
      element('strong', 'warning', `This is not the study's run: its digest is ${state.digest}. `),
      `${cause} `,
      link,
    );
  }
}
