/**
 * The playground's worker. It checks and simulates scenarios. The simulator compiles code with `new Function`, so the
 * page must never import it.
 */
import { replayToDivergence } from '../../../../sim/run/divergence.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import { MemoryFiles } from '../../../../sim/record/memory-files.ts';
import { listDifferences } from '../../../../sim/scenario/differences.ts';
import { ScenarioError } from '../../../../sim/scenario/scenario-error.ts';
import type { Divergence } from '../../../data/comparison.ts';
import type { CheckResult, Draft, FinishedRun, Jobs, Reply, Request } from '../messages.ts';
import { resolveDraft } from './resolve-draft.ts';

const MAX_RECORDED_MB = 150;
const PROGRESS_MS = 80;
const TURN_EVENTS = 5_000;

let reportedMs = 0;

function reply(message: Reply, transfer: Transferable[] = []): void {
  postMessage(message, { transfer });
}

function reportProgress(nowUs: number, untilUs: number): void {
  if (performance.now() - reportedMs < PROGRESS_MS) return;
  reportedMs = performance.now();
  reply({ kind: 'progress', nowUs, untilUs });
}

function check(draft: Draft): CheckResult {
  try {
    const { notes = [], aggregate } = resolveDraft(draft);
    return { problems: [], notes, isAggregate: aggregate !== undefined };
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return { problems: error.problems, notes: [] };
  }
}

function run({ draft, original }: Jobs['run']['input']): FinishedRun {
  const scenario = resolveDraft(draft);
  const reel = new MemoryFiles(scenario);
  const simulation = new Simulation(scenario, { reel });
  while (!simulation.isDone) {
    simulation.advance(TURN_EVENTS);
    reportProgress(simulation.world.nowUs, scenario.durationUs);
    if (reel.characters > MAX_RECORDED_MB * 1e6)
      throw new Error(
        `the recording exceeds ${MAX_RECORDED_MB} MB; shorten the duration, or use watershed run`,
      );
  }
  simulation.close();
  const texts = Object.entries(reel.close(simulation.summary()));
  return {
    files: Object.fromEntries(texts.map(([name, text]) => [name, new TextEncoder().encode(text)])),
    settings: original === null ? [] : listDifferences(resolveDraft(original), scenario),
  };
}

function diverge({ a, b, untilUs }: Jobs['diverge']['input']): Divergence {
  const steps = replayToDivergence([resolveDraft(a), resolveDraft(b)], untilUs);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) reportProgress(step.value.nowUs, untilUs);
  return step.value === null
    ? { state: 'equal', untilUs }
    : { state: 'found', method: 'replay', ...step.value };
}

addEventListener('message', ({ data: { kind, input } }: MessageEvent<Request>) => {
  try {
    if (kind === 'run') {
      const result = run(input);
      reply(
        { kind: 'done', result },
        Object.values(result.files).map(({ buffer }) => buffer as ArrayBuffer),
      );
    } else reply({ kind: 'done', result: kind === 'check' ? check(input) : diverge(input) });
  } catch (error) {
    const message =
      error instanceof EvalError
        ? "this server's Content-Security-Policy header forbids eval in worker.js; allow 'unsafe-eval' for that file"
        : (error as Error).message;
    reply({ kind: 'failed', message });
  }
});
