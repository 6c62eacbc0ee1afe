/** Lets the server build sequence charts for a run without trace.jsonl, by rerunning its scenario in a worker thread. */
import { Worker } from 'node:worker_threads';
import type { Summary } from '../sim/record/summary.ts';
import { readBytes } from './data/line-file.ts';
import { pathOf } from './data/run-files.ts';
import type { RunView } from './data/run-view.ts';
import { sequencesOf } from './data/sequence/jobs.ts';
import { ViewError } from './data/view.ts';
import type { RerunOrder, RerunReply } from './rerun-worker.ts';
import { findNeededRelease } from '../sim/record/release.ts';
import { findEntryPoint } from '../sim/base/entry-point.ts';

const SCENARIO = 'scenario.json';
const REMEDY = 'Run the scenario again with this version of Watershed, and open the new run.';

/** Enables reruns for a run, and returns it. Call `sequencesOf(run).close()` to stop them. */
export function allowReruns(run: RunView): RunView {
  let isVerified = false;
  sequencesOf(run).rerun = async (plan, onProgress, signal) => {
    const summary = run.summary as Summary | null;
    if (summary === null)
      throw new ViewError(`This run did not finish, so it has no digest to check a rerun against. ${REMEDY}`);
    if (!run.files.has(SCENARIO)) throw new ViewError(`This run has no ${SCENARIO} to rerun. ${REMEDY}`);
    // The first rerun goes to the end to compare the digest. Later ones stop where their chart does.
    const isWhole = !isVerified;
    const order: RerunOrder = {
      text: new TextDecoder().decode(await readBytes(run.files, SCENARIO)),
      path: pathOf(run.files, SCENARIO),
      plan,
      endUs: isWhole ? summary.simulatedUs : Math.min(summary.simulatedUs, plan.untilUs),
      events: summary.events,
    };
    const needed = findNeededRelease('this run', summary.version);
    const remedy =
      needed === null
        ? REMEDY
        : `${needed} Run the scenario with ${summary.version} and --trace, or with this version, and open the new run.`;
    const { digest, sequence } = await runWorker(order, remedy, onProgress, signal);
    if (isWhole && digest !== summary.digest)
      throw new ViewError(
        needed !== null
          ? `There is no chart, because a rerun differs from the recording. ${remedy}`
          : `A rerun does not reproduce this run: its digest is ${digest} instead of ${summary.digest}. Another build (version ${summary.version}) probably recorded it. ${REMEDY}`,
      );
    isVerified = true;
    return sequence;
  };
  return run;
}

function runWorker(
  order: RerunOrder,
  remedy: string,
  onProgress: (share: number) => void,
  signal: AbortSignal,
): Promise<Extract<RerunReply, { digest: string }>> {
  signal.throwIfAborted();
  const worker = startWorker(order);
  signal.addEventListener('abort', () => void worker.terminate());
  return new Promise((resolve, reject) => {
    worker.on('message', (reply: RerunReply) =>
      'share' in reply ? onProgress(reply.share) : resolve(reply),
    );
    worker.on('error', ({ name, message }) => {
      const advice = name === 'ExtensionError' ? 'The flag belongs to “watershed view”.' : remedy;
      reject(new ViewError(`The run cannot be rerun: ${message.replace(/\.$/, '')}. ${advice}`));
    });
    worker.on('exit', () => reject(new ViewError('The rerun was stopped.')));
  });
}

/** On Node 20, tsx registers itself only in the main thread. A thread that runs from sources must register it first. */
function startWorker(workerData: RerunOrder): Worker {
  if (!import.meta.url.endsWith('.ts')) return new Worker(findEntryPoint('viz/rerun-worker'), { workerData });
  const tsx = import.meta.resolve('tsx/esm/api');
  const entry = new URL('./rerun-worker.ts', import.meta.url).href;
  const script = `import(${JSON.stringify(tsx)}).then((tsx) => (tsx.register(), import(${JSON.stringify(entry)})));`;
  return new Worker(script, { workerData, eval: true, execArgv: [] });
}
