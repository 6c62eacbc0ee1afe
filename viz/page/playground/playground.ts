/** The playground: a scenario editor beside the dashboards of the original run and of the edited one. */
import { decodeOwnFiles, type OpenedScenario, type PlaygroundStart } from '../../playground-start.ts';
import { formatClock } from '../../words/clock.ts';
import { SideBySide } from '../compare/side-by-side.ts';
import { saveFile } from '../download/downloads.ts';
import { element } from '../elements.ts';
import type { ExplorerStart } from '../explorer/messages.ts';
import { memorySource } from '../source/memory-source.ts';
import { addFault } from './add-fault.ts';
import { Editor } from './editor.ts';
import { FaultBar } from './fault-bar.ts';
import { JobWorker, JobStopped } from './job-worker.ts';
import type { CheckResult, Draft, FinishedRun } from './messages.ts';
import { isScenario, openFiles } from './open-files.ts';
import './playground.css';

/** The scenario is checked once typing has paused for this long. */
const CHECK_DELAY_MS = 250;

const LAYOUT = `
  <section class="workbench" aria-label="Scenario">
    <h1><span class="brand">Watershed</span> Playground <a href="?scenario=">Questions</a></h1>
    <div class="tools">
      <select data-test="scenario" aria-label="Scenario"></select>
      <button type="button" data-test="open" title="Open a scenario with its include files and data files">Open files</button>
      <button type="button" data-test="save">Download</button>
      <input type="file" data-test="file" multiple hidden>
    </div>
    <div class="tools">
      <button type="button" class="primary" data-test="run" title="Ctrl-Enter in the editor">Run</button>
      <button type="button" data-test="stop" disabled>Stop</button>
      <progress aria-label="Progress of the run" hidden></progress>
      <span data-test="simulated"></span>
    </div>
    <p class="status" role="status" data-test="status"></p>
    <div class="editor"></div>
  </section>
  <div class="outcome"></div>`;

export class Playground {
  private readonly root: HTMLElement;
  private readonly editor: Editor;
  private readonly pair: SideBySide;
  private readonly faultBar = new FaultBar((fault) => this.addFault(fault));
  /** Checks have their own worker, so that they continue during a run. */
  private readonly checker = new JobWorker();
  private readonly runner = new JobWorker();
  private readonly builtIn: Draft['files'];
  /** The user's files, which take precedence over built-in files of the same name. */
  private own: Draft['files'];
  private name = '';
  private isBuiltIn = false;
  /** The scenario of a recorded run, which serves as the original. */
  private recorded: Draft | null = null;
  /** The text as it was opened or last downloaded. */
  private savedText = '';
  /** The scenario of run A. It is null until a valid scenario is known. */
  private original: Draft | null = null;
  /** The policy explorer, which replaces the dashboards while the scenario is in aggregate mode. */
  private explorer: HTMLIFrameElement | null = null;
  /** True while the status line shows the result of a check. Later checks then update it. */
  private isReportingErrors = false;
  private task = new AbortController();
  /** Resolves when the current task has ended. */
  private idle = Promise.resolve();
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(root: HTMLElement, builtIn: PlaygroundStart['builtIn'], opened: OpenedScenario) {
    this.root = root;
    root.innerHTML = LAYOUT;
    this.builtIn = builtIn;
    this.own = decodeOwnFiles(opened);
    this.editor = new Editor(root.querySelector('.editor')!, {
      onChange: () => this.checkSoon(),
      onRun: () => this.run(),
    });
    this.pair = new SideBySide(root.querySelector('.outcome')!);
    root.append(this.faultBar.root);
    this.listen(builtIn);
    this.open(opened.name, opened.text, opened.original);
  }

  private find<T extends HTMLElement = HTMLButtonElement>(test: string): T {
    return this.root.querySelector<T>(`.workbench [data-test="${test}"]`)!;
  }

  private get draft(): Draft {
    return { name: this.name, text: this.editor.text, files: { ...this.builtIn, ...this.own } };
  }

  private listen(builtIn: PlaygroundStart['builtIn']): void {
    const choice = this.find<HTMLSelectElement>('scenario');
    const input = this.find<HTMLInputElement>('file');
    choice.append(
      ...Object.keys(builtIn)
        .filter((name) => isScenario(builtIn[name]))
        .map((name) => new Option(name, name)),
    );
    choice.addEventListener('change', () => {
      if (!this.mayDiscard()) return this.showChoice();
      this.own = {};
      this.open(choice.value, builtIn[choice.value]);
      history.replaceState(null, '', `?${new URLSearchParams({ scenario: this.name }).toString()}`);
    });
    this.find('open').addEventListener('click', () => input.click());
    input.addEventListener('change', () => {
      this.openChosen([...input.files!]).catch((error: Error) => this.say(error.message, 'failed'));
      // Let the user choose the same file again after changing it.
      input.value = '';
    });
    this.find('save').addEventListener('click', () => {
      this.savedText = this.editor.text;
      saveFile(this.name, 'application/yaml', this.savedText);
    });
    this.find('run').addEventListener('click', () => this.run());
    this.find('stop').addEventListener('click', () => this.stop());
    window.addEventListener('beforeunload', (event) => {
      if (this.editor.text !== this.savedText) event.preventDefault();
    });
  }

  private mayDiscard(): boolean {
    return this.editor.text === this.savedText || confirm(`Discard your changes to ${this.name}?`);
  }

  private async openChosen(chosen: readonly File[]): Promise<void> {
    if (chosen.length === 0) return;
    const { scenario, files } = await openFiles(chosen);
    if (scenario === null) {
      this.own = { ...this.own, ...files };
      this.say(
        `Added ${Object.keys(files).join(', ')} for ${this.name} to use. A scenario must be a .yaml file.`,
        'idle',
      );
      this.checkSoon();
    } else if (this.mayDiscard()) {
      this.own = files;
      this.open(scenario.name, scenario.text);
      // No link can open the user's file, and the old one would name another scenario.
      history.replaceState(null, '', '?scenario=');
    }
  }

  /** Opens a scenario and runs it. `resolved` is a recorded run's scenario, which then serves as the original. */
  private open(name: string, text: string, resolved?: string): void {
    this.name = name;
    this.isBuiltIn = this.builtIn[name] === text;
    this.showChoice();
    this.editor.load(text);
    this.savedText = this.editor.text;
    this.begin(async (signal) => {
      this.clearOutcome();
      this.recorded = resolved === undefined ? null : { name: 'scenario.json', text: resolved, files: {} };
      await this.runDraft(signal);
    });
  }

  private clearOutcome(): void {
    this.faultBar.forget();
    this.pair.clear();
    this.explorer?.remove();
    this.explorer = null;
  }

  /** Selects the open scenario in the list. A file of the user has an entry only while it is open. */
  private showChoice(): void {
    const choice = this.find<HTMLSelectElement>('scenario');
    choice.querySelector('[value=""]')?.remove();
    if (!this.isBuiltIn) choice.prepend(new Option(this.name, ''));
    choice.value = this.isBuiltIn ? this.name : '';
  }

  private addFault(fault: Readonly<Record<string, unknown>>): void {
    try {
      this.editor.apply(addFault(this.editor.text, fault));
    } catch (error) {
      return this.say(`The fault was not added: ${(error as Error).message}`, 'failed');
    }
    this.run();
  }

  private checkSoon(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      this.check(this.draft).catch((error: Error) =>
        this.say(`The check failed: ${error.message}`, 'failed'),
      );
    }, CHECK_DELAY_MS);
  }

  /** Marks the draft's errors in the editor. */
  private async check(draft: Draft): Promise<CheckResult> {
    const checked = await this.checker.run('check', draft);
    if (draft.text !== this.editor.text) return checked;
    this.editor.showProblems(draft.name, checked);
    if (this.isReportingErrors) this.reportErrors(checked.problems.length);
    return checked;
  }

  private reportErrors(count: number): void {
    const errors = count === 1 ? 'an error' : `${count} errors`;
    if (count === 0) this.say('The scenario is valid. Choose Run to simulate it.', 'idle');
    else this.say(`The scenario has ${errors}, listed below the editor.`, 'failed');
    this.isReportingErrors = true;
  }

  private run(): void {
    this.begin((signal) => this.runDraft(signal));
  }

  private stop(): void {
    this.task.abort(new JobStopped());
    this.runner.stop();
  }

  /** Stops the current task, and starts another once it has ended. */
  private begin(work: (signal: AbortSignal) => Promise<void>): void {
    this.stop();
    const task = (this.task = new AbortController());
    this.say('Checking the scenario…', 'running');
    this.idle = this.idle
      .then(() => work(task.signal))
      .catch((error: Error) => {
        if (task !== this.task) return;
        if (error instanceof JobStopped) this.say('Stopped. Choose Run to start again.', 'stopped');
        else this.say(`The run failed: ${error.message}`, 'failed');
      })
      .finally(() => task === this.task && this.showBusy(false));
    this.showBusy(true);
  }

  /** Simulates the original if it is not shown yet, and then the editor's text if that differs. */
  private async runDraft(signal: AbortSignal): Promise<void> {
    const { draft, pair } = this;
    const { problems, isAggregate } = await this.check(draft);
    // Runs of different fidelities cannot be compared.
    if (problems.length === 0 && this.recorded !== null) {
      const recorded = await this.checker.run('check', this.recorded);
      if (recorded.isAggregate === !isAggregate) this.recorded = null;
    }
    signal.throwIfAborted();
    if (problems.length > 0) return this.reportErrors(problems.length);
    if (isAggregate === true) return this.explore(draft);
    if (this.explorer !== null) this.clearOutcome();
    const startMs = performance.now();
    // If the first run was stopped or failed, the edited scenario becomes the original.
    if (pair.a === null) this.original = this.recorded ?? draft;
    const original = this.original!;
    if (pair.a === null) {
      const { files } = await this.simulate(original, null, signal);
      const label = original === draft ? `${draft.name}, original` : 'the recorded run';
      this.faultBar.follow(await pair.showFirst(label, memorySource(files)));
    }
    if (original !== draft) await this.runEdited(draft, original, signal);
    signal.throwIfAborted();
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    this.say(
      `Finished in ${seconds} s. Edit the scenario and run it again, or click a node or a link on the map to add a fault.`,
      'done',
    );
  }

  /** Opens the explorer, with the original scenario as its baseline. */
  private explore(draft: Draft): void {
    if (this.explorer === null) this.original = this.recorded ?? draft;
    const start: ExplorerStart = this.original === draft ? { draft } : { draft, original: this.original! };
    this.clearOutcome();
    const frame = Object.assign(element('iframe', ''), { title: 'Policy explorer', src: 'explorer.html' });
    frame.addEventListener('load', () => frame.contentWindow!.postMessage(start, location.origin));
    this.root.querySelector('.outcome')!.prepend((this.explorer = frame));
    this.say(
      'Edit the scenario and run it again to compare it with the original, which is the baseline.',
      'done',
    );
  }

  private async runEdited(draft: Draft, original: Draft, signal: AbortSignal): Promise<void> {
    const { pair } = this;
    const { files, settings } = await this.simulate(draft, original, signal);
    const labels = [original.name, `${draft.name}, edited`] as const;
    this.faultBar.forget();
    const b = await pair.showSecond(memorySource(files), {
      labels,
      settings,
      divergence: { state: 'searching', share: 0 },
    });
    this.faultBar.follow(b);
    this.root.querySelector('.outcome')!.scrollIntoView({ block: 'start' });
    const untilUs = Math.min(pair.a!.store.endUs, b.store.endUs);
    if (settings.length === 0) return void pair.showDivergence({ state: 'equal', untilUs });
    try {
      signal.throwIfAborted();
      this.say('Searching for the first difference…', 'running');
      const divergence = await this.runner.run('diverge', { a: original, b: draft, untilUs }, (nowUs) => {
        this.showProgress(nowUs, untilUs);
        pair.showDivergence({ state: 'searching', share: nowUs / untilUs });
      });
      pair.showDivergence(divergence);
    } catch (error) {
      pair.showDivergence({ state: 'unknown', reason: 'the search did not finish' });
      throw error;
    }
  }

  private simulate(draft: Draft, original: Draft | null, signal: AbortSignal): Promise<FinishedRun> {
    signal.throwIfAborted();
    this.say(
      original === null ? 'Running the original scenario…' : 'Running the edited scenario…',
      'running',
    );
    return this.runner.run('run', { draft, original }, (nowUs, untilUs) => this.showProgress(nowUs, untilUs));
  }

  private showProgress(nowUs: number, untilUs: number): void {
    this.root.querySelector('progress')!.value = nowUs / untilUs;
    this.find('simulated').textContent = `${formatClock(nowUs)} / ${formatClock(untilUs)}`;
  }

  private showBusy(isBusy: boolean): void {
    const progress = this.root.querySelector('progress')!;
    progress.hidden = !isBusy;
    progress.value = 0;
    this.find('simulated').textContent = '';
    this.find('stop').disabled = !isBusy;
  }

  private say(text: string, state: 'idle' | 'running' | 'done' | 'stopped' | 'failed'): void {
    const status = this.find('status');
    status.textContent = text;
    status.dataset['state'] = state;
    this.isReportingErrors = false;
  }
}
