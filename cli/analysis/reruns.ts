/** Repeats single runs of a study on demand, one at a time, because a study stores only their tables. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import { AggregateSimulation } from '../../sim/aggregate/simulation.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import { extensionsOf } from '../../sim/extensions/registry.ts';
import { RunFolder } from '../../sim/record/files.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { summarize } from '../../sim/record/summary.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { scenarioOfRun, type StudyFile } from '../../sim/study/study-folder.ts';
import { NotFound } from '../../viz/data/view.ts';
import type { AggregateRun } from '../../viz/figures/aggregate-charts.ts';
import { marksOf } from '../../viz/figures/marks.ts';
import type { RerunState } from '../../viz/figures/rerun-state.ts';
import type { ServedView } from '../../viz/server.ts';
import { findMemoryShortage } from '../terminal/memory-check.ts';

/** The number of events between two chances for the server to answer requests. */
const TURN_EVENTS = 2_000;

/** Reports progress and yields to the server. Returns false if the run should stop. */
type Pause = (share: number) => Promise<boolean>;

export class Reruns {
  private readonly study: StudyFile;
  private readonly addRun: ServedView['addRun'];
  private readonly states = new Map<string, RerunState>();
  private readonly aggregateRuns = new Map<string, AggregateRun>();
  private current: { readonly run: string; readonly stopped: AbortController } | null = null;
  private finished: Promise<void> = Promise.resolve();
  /** Holds the recordings until the server stops. */
  private scratch: string | null = null;

  constructor(study: StudyFile, addRun: ServedView['addRun']) {
    this.study = study;
    this.addRun = addRun;
  }

  stateOf(run: string): RerunState {
    return this.states.get(run) ?? { status: 'stopped' };
  }

  aggregateRun(run: string): AggregateRun {
    const found = this.aggregateRuns.get(run);
    if (found === undefined) throw new NotFound(`the run ${run} is not open; choose it on the study's page`);
    return found;
  }

  /** Starts a run unless it is running or finished, and stops any other. Throws NotFound for an unknown run. */
  start(run: string): void {
    const stored = this.study.variants.flatMap(({ runs }) => runs).find((one) => one.run === run);
    if (stored === undefined) throw new NotFound(`this study has no run ${run}`);
    if (['running', 'done'].includes(this.stateOf(run).status)) return;
    this.stop();
    const stopped = new AbortController();
    this.current = { run, stopped };
    const update = (state: RerunState): void => {
      if (!stopped.signal.aborted) this.states.set(run, state);
    };
    const pause: Pause = async (share) => {
      update({ status: 'running', share: Math.min(1, share) });
      await nextTurn();
      return !stopped.signal.aborted;
    };
    update({ status: 'running', share: 0 });
    this.finished = this.finished
      .then(() => this.execute(run, pause))
      .then(
        (done) =>
          update(
            done === null
              ? { status: 'stopped' }
              : { status: 'done', ...done, isSame: done.digest === stored.digest },
          ),
        (error: Error) => update({ status: 'failed', reason: error.message }),
      );
  }

  /** Stops the run in progress. With an argument, it stops only that run. */
  stop(run = this.current?.run): void {
    if (run === undefined || this.stateOf(run).status !== 'running') return;
    this.current!.stopped.abort();
    this.states.delete(run);
  }

  async close(): Promise<void> {
    this.stop();
    await this.finished;
    if (this.scratch !== null) rmSync(this.scratch, { recursive: true, force: true });
  }

  private async execute(run: string, pause: Pause): Promise<{ url: string; digest: string } | null> {
    if (!(await pause(0))) return null;
    const scenario = scenarioOfRun(this.study, run);
    // This throws unless the command line loaded exactly these extensions. A study never loads one itself.
    extensionsOf(scenario);
    const shortage = findMemoryShortage(scenario);
    if (shortage !== null) throw new Error(shortage);
    if (scenario.aggregate !== undefined) {
      const result = await simulateMonths(scenario, pause);
      if (result !== null) this.aggregateRuns.set(run, result);
      return result && { url: `?run=${encodeURIComponent(run)}`, digest: result.digest };
    }
    this.scratch ??= mkdtempSync(join(tmpdir(), 'watershed-view-'));
    const folder = mkdtempSync(join(this.scratch, 'run-'));
    const digest = await record(scenario, folder, pause);
    if (digest !== null) return { url: await this.addRun(run, folder), digest };
    rmSync(folder, { recursive: true, force: true });
    return null;
  }
}

async function simulateMonths(scenario: ResolvedScenario, pause: Pause): Promise<AggregateRun | null> {
  const simulation = new AggregateSimulation(scenario);
  while (!simulation.isDone) {
    simulation.step();
    if (!(await pause(simulation.month / scenario.aggregate!.months))) return null;
  }
  const result = simulation.result();
  return {
    ...result,
    kind: 'aggregate',
    about: scenario.about,
    marks: marksOf(result, scenario),
    isPersonal: hasMemberRows(scenario),
  };
}

/** Records a run in a folder. Returns its digest, or null if it was stopped. */
async function record(scenario: ResolvedScenario, path: string, pause: Pause): Promise<string | null> {
  const startMs = performance.now();
  const folder = new RunFolder(path, scenario, headerOf(scenario), false);
  const simulation = new Simulation(scenario, { reel: folder, keepsRequests: false });
  while (!simulation.isDone && (await pause(simulation.world.nowUs / scenario.durationUs)))
    simulation.advance(TURN_EVENTS);
  const { isDone } = simulation;
  simulation.close();
  const { verdict, reasons } = simulation.verdict();
  const wallMs = performance.now() - startMs;
  const summary = {
    ...summarize(simulation.world, verdict, reasons, wallMs, simulation.checker),
    written: folder.written,
  };
  folder.close(summary);
  return isDone ? summary.digest : null;
}
