/**
 * The thread in which onnxruntime runs. A run of a graph blocks its thread, so this keeps the node's event loop free.
 *
 * onnxruntime-node starts every run from `setImmediate`. Models therefore take turns, one batch each, and the thread
 * reads its messages between runs.
 */
import { stat } from 'node:fs/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { loadFolder, type FolderSettings } from '../inference/load-folder.ts';
import { UnsupportedModel, describeError } from '../inference/model.ts';
import type { LoadedModel, ModelDescription, ModelJob, Progress } from '../inference/model.ts';
import { InvalidRequest, type InvalidRequestCode } from '../inference/task.ts';
import type { AcceleratorErrorCode, ModelFile } from './accelerator.ts';
import { loadNgramModel } from './ngram-runner.ts';
import { probeProvider } from './provider-probe.ts';

export type WorkerRequest =
  | { readonly type: 'run'; readonly id: number; readonly model: string; readonly job: ModelJob }
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'load'; readonly id: number; readonly model: ModelFile }
  | { readonly type: 'unload'; readonly id: number; readonly name: string }
  | { readonly type: 'close' };

/** The thread first sends `ready` or `refused`. Every other reply has the id of a request. */
export type WorkerReply =
  | { readonly type: 'ready' }
  | { readonly type: 'refused'; readonly message: string }
  | {
      readonly type: 'progress';
      readonly id: number;
      readonly progress: Progress;
      readonly computeUs: number;
    }
  | { readonly type: 'changed'; readonly id: number; readonly description: ModelDescription | null }
  | {
      readonly type: 'invalid';
      readonly id: number;
      readonly code: InvalidRequestCode;
      readonly message: string;
    }
  | {
      readonly type: 'failed';
      readonly id: number;
      readonly code: AcceleratorErrorCode;
      readonly message: string;
    };

interface Entry {
  readonly model: LoadedModel;
  /** The model's running jobs. It is released only after they end. */
  readonly jobs: Set<Promise<void>>;
}

if (parentPort === null) throw new Error('accelerator-worker.ts must be started by Accelerator.create');
const port = parentPort;
const settings = workerData as FolderSettings;
const entries = new Map<string, Entry>();
/** The ids of running jobs that have not been cancelled. */
const wanted = new Set<number>();
/** The ids of jobs that wait for memory. They are not charged for that time. */
const waiting = new Set<number>();
/** Loads and unloads in progress. */
const changes = new Set<Promise<void>>();

const refusal = await probeProvider(settings);
if (refusal === null) {
  port.on('message', onRequest);
  send({ type: 'ready' });
} else send({ type: 'refused', message: refusal });

function onRequest(request: WorkerRequest): void {
  switch (request.type) {
    case 'run': {
      const { model, jobs } = entries.get(request.model)!;
      return track(jobs, run(request.id, model, request.job));
    }
    case 'cancel':
      wanted.delete(request.id);
      return;
    case 'load':
      return track(changes, load(request.id, request.model));
    case 'unload': {
      const reply = { type: 'changed', id: request.id, description: null } as const;
      return track(
        changes,
        unload(request.name).then(() => send(reply)),
      );
    }
    case 'close':
      void close();
  }
}

function track(set: Set<Promise<void>>, work: Promise<void>): void {
  set.add(work);
  void work.finally(() => set.delete(work));
}

async function run(id: number, model: LoadedModel, job: ModelJob): Promise<void> {
  wanted.add(id);
  let computeMs = 0;
  let sinceMs = performance.now();
  try {
    for await (const progress of model.run(job)) {
      // Concurrent jobs share the thread, so each is charged an equal share of the elapsed time.
      const nowMs = performance.now();
      if (progress.hasWaited) waiting.add(id);
      else {
        waiting.delete(id);
        computeMs += (nowMs - sinceMs) / Math.max(1, wanted.size - waiting.size);
      }
      sinceMs = nowMs;
      if (!wanted.has(id)) return;
      send({ type: 'progress', id, progress, computeUs: Math.ceil(computeMs * 1_000) });
    }
  } catch (error) {
    if (error instanceof InvalidRequest)
      send({ type: 'invalid', id, code: error.code, message: error.message });
    else send({ type: 'failed', id, code: 'INFERENCE_FAILED', message: describeError(error) });
  } finally {
    wanted.delete(id);
    waiting.delete(id);
  }
}

async function load(id: number, { name, path, graph }: ModelFile): Promise<void> {
  try {
    const file = await stat(path).catch((error: unknown) => {
      throw new UnsupportedModel(describeError(error), 'MODEL_MISSING');
    });
    if (!file.isFile() && !file.isDirectory())
      throw new UnsupportedModel('it is neither a file nor a folder', 'MODEL_MISSING');
    const model = await (file.isFile() ? loadNgramModel(path, settings) : loadFolder(path, graph, settings));
    entries.set(name, { model, jobs: new Set() });
    send({ type: 'changed', id, description: model.description });
  } catch (error) {
    const code = error instanceof UnsupportedModel ? error.code : 'MODEL_REFUSED';
    send({ type: 'failed', id, code, message: `model ${name} (${path}): ${describeError(error)}` });
  }
}

async function unload(name: string): Promise<void> {
  const { model, jobs } = entries.get(name)!;
  entries.delete(name);
  await Promise.all(jobs);
  await model.release();
}

async function close(): Promise<void> {
  wanted.clear();
  await Promise.all(changes);
  await Promise.all([...entries.keys()].map(unload));
  port.close();
}

function send(reply: WorkerReply): void {
  port.postMessage(reply);
}
