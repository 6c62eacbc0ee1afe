/** Runs a live node's ONNX models with onnxruntime, in a worker thread. See docs/reference/accelerators.md. */
import '../base/no-telemetry.ts';
import { Worker } from 'node:worker_threads';
import { findProgram } from '../base/programs.ts';
import { DEFAULT_TOKENIZER_LIMITS, type TokenizerLimits } from '../inference/isolated-tokenizer.ts';
import type { FolderSettings } from '../inference/load-folder.ts';
import {
  describeError,
  type ComputeOptions,
  type ModelDescription,
  type Provider,
} from '../inference/model.ts';
import {
  InvalidRequest,
  type Backend,
  type FinishReason,
  type InferenceJob,
  type InferenceResult,
  type TokenLogprob,
} from '../inference/task.ts';
import type { WorkerReply, WorkerRequest } from './accelerator-worker.ts';

export type { ModelDescription, Provider };

export interface ModelFile {
  /** The name that jobs use. */
  readonly name: string;
  /** A folder in the Hugging Face hub's layout, or one .onnx file whose input is `features`, float32 [N, 512]. */
  readonly path: string;
  /** The relative path of the .onnx file in a folder. The default is onnx/model.onnx, or else model.onnx. */
  readonly graph?: string;
}

const PROGRESS_SECONDS = 10;

export interface AcceleratorOptions extends ComputeOptions {
  readonly models: readonly ModelFile[];
  readonly provider: Provider;
  /** Threads for CPU kernels. The default is 1, which leaves the other cores to the node. */
  readonly cpuThreads?: number;
  /** Main memory for each language model's prompt cache. The default is 1 GB, and 0 turns the cache off. */
  readonly promptCacheBytes?: number | undefined;
  readonly tokenizerLimits?: TokenizerLimits;
  /** Called periodically while one of `models` takes long to load. */
  readonly onLoading?: (model: string, seconds: number) => void;
  /** A replacement for accelerator-worker that uses the same messages. */
  readonly workerUrl?: URL;
}

export type AcceleratorErrorCode =
  | 'RUNTIME_MISSING'
  | 'PROVIDER_UNAVAILABLE'
  | 'MODEL_MISSING'
  /** The files are not a supported model, or the provider cannot run it. */
  | 'MODEL_REFUSED'
  /** The graph has unsupported inputs or outputs. */
  | 'MODEL_SIGNATURE'
  /** The model was exported for another provider, and this one cannot run it. */
  | 'MODEL_PROVIDER'
  /** The options are invalid, or a name is used twice. */
  | 'BAD_REQUEST'
  | 'UNKNOWN_MODEL'
  /** This job failed. Others may succeed. */
  | 'INFERENCE_FAILED'
  | 'WORKER_DIED'
  | 'CLOSED';

export class AcceleratorError extends Error {
  override readonly name = 'AcceleratorError';
  readonly code: AcceleratorErrorCode;
  /** The model that was being loaded, if any. */
  model: string | undefined;

  constructor(code: AcceleratorErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** A request that the thread has not finished. */
interface Pending {
  readonly onReply: (reply: Extract<WorkerReply, { type: 'progress' | 'changed' }>) => void;
  readonly reject: (error: unknown) => void;
}

export class Accelerator implements Backend {
  readonly provider: Provider;
  readonly #models = new Map<string, ModelDescription>();
  readonly #loading = new Set<string>();
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, Pending>();
  #nextId = 1;
  /** Why no more requests are accepted, or null. */
  #ended: AcceleratorError | null = null;

  /** Starts the thread and loads the models. Rejects with an AcceleratorError, and then leaves no thread behind. */
  static async create(options: AcceleratorOptions): Promise<Accelerator> {
    const { models, provider, cpuThreads = 1, tokenizerLimits = DEFAULT_TOKENIZER_LIMITS } = options;
    const names = models.map((model) => model.name);
    const repeated = names.find((name, index) => names.indexOf(name) !== index);
    if (repeated !== undefined) throw new AcceleratorError('BAD_REQUEST', `model ${repeated} is given twice`);
    if (!Number.isSafeInteger(cpuThreads) || cpuThreads < 1)
      throw new AcceleratorError('BAD_REQUEST', `cpuThreads is an integer of 1 or more, found ${cpuThreads}`);
    const url = options.workerUrl ?? findProgram('devices/accelerator-worker');
    const { promptCacheBytes = 1e9, device, contextLimit, kvCacheBytes, kvCacheSlots } = options;
    const limits = { tokenizerLimits, promptCacheBytes, contextLimit, kvCacheBytes, kvCacheSlots };
    const workerData: FolderSettings = { provider, cpuThreads, device, ...limits };
    const worker = new Worker(url, { workerData, name: 'accelerator' });
    await waitUntilReady(worker);
    const accelerator = new Accelerator(worker, provider);
    try {
      for (const model of models) {
        let seconds = 0;
        const report = (): void => options.onLoading?.(model.name, (seconds += PROGRESS_SECONDS));
        const timer = setInterval(report, PROGRESS_SECONDS * 1_000);
        await accelerator.load(model).finally(() => clearInterval(timer));
      }
      return accelerator;
    } catch (error) {
      await accelerator.close();
      throw error;
    }
  }

  private constructor(worker: Worker, provider: Provider) {
    this.#worker = worker;
    this.provider = provider;
    worker.on('message', (reply: WorkerReply) => this.#onReply(reply));
    worker.on('error', (error: unknown) => this.#end(createDeathError(describeError(error))));
    this.#exited = new Promise((resolve) => {
      worker.once('exit', (exitCode: number) => {
        this.#end(createDeathError(`exit code ${exitCode}`));
        resolve();
      });
    });
  }

  get modelNames(): readonly string[] {
    return [...this.#models.keys()];
  }

  /** Throws UNKNOWN_MODEL if the model is not loaded. */
  describe(name: string): ModelDescription {
    const description = this.#models.get(name);
    if (description !== undefined) return description;
    const known = this.modelNames.join(', ') || 'none';
    throw new AcceleratorError('UNKNOWN_MODEL', `model ${name} is not known; known are ${known}`);
  }

  /**
   * Rejects with InvalidRequest, or with an AcceleratorError: UNKNOWN_MODEL, INFERENCE_FAILED, WORKER_DIED or CLOSED.
   *
   * The output is collected in this thread, so an aborted job resolves at once, even while the worker is inside a run of
   * the graph. That run is the job's last, and is not counted.
   */
  async run({ model, signal, onText, ...job }: InferenceJob): Promise<InferenceResult> {
    this.#checkOpen();
    const generates = this.describe(model).task === 'generation';
    const counts = { promptTokens: 0, generatedTokens: 0, computeUs: 0 };
    const vectors: Float32Array[] = [];
    const details: { cachedTokens?: number; logprobs?: TokenLogprob[] } = {};
    let text = '';
    let finishReason: FinishReason = 'cancelled';
    const id = this.#nextId++;
    let onAbort = (): void => undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        if (signal?.aborted) return resolve();
        onAbort = () => resolve(this.#cancel(id));
        signal?.addEventListener('abort', onAbort);
        const onReply: Pending['onReply'] = (reply) => {
          if (reply.type !== 'progress') return;
          const { progress } = reply;
          counts.promptTokens += progress.promptTokens;
          counts.generatedTokens += progress.generatedTokens;
          counts.computeUs = reply.computeUs;
          const { cachedTokens, logprobs } = progress;
          if (cachedTokens !== undefined) details.cachedTokens = cachedTokens;
          if (logprobs !== undefined) (details.logprobs ??= []).push(...logprobs);
          vectors.push(...(progress.vectors ?? []));
          text += progress.text ?? '';
          if (progress.finishReason !== undefined) {
            finishReason = progress.finishReason;
            this.#pending.delete(id);
          }
          if (progress.text) onText?.(progress.text, logprobs && { logprobs });
          if (progress.finishReason !== undefined) resolve();
        };
        this.#pending.set(id, { onReply, reject });
        this.#send({ type: 'run', id, model, job });
      });
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
    const output = generates
      ? ({ kind: 'text', text, finishReason, ...details } as const)
      : ({ kind: 'embeddings', vectors } as const);
    return { output, ...counts, provider: this.provider };
  }

  /** Loads a model and runs it once. If this rejects with an AcceleratorError, the other models are unaffected. */
  async load(model: ModelFile): Promise<void> {
    const { name } = model;
    if (this.#models.has(name) || this.#loading.has(name))
      throw new AcceleratorError('BAD_REQUEST', `model ${name} is loaded`);
    this.#loading.add(name);
    try {
      this.#models.set(name, (await this.#change((id) => ({ type: 'load', id, model })))!);
    } catch (error) {
      if (error instanceof AcceleratorError) error.model = name;
      throw error;
    } finally {
      this.#loading.delete(name);
    }
  }

  /** Frees a model after its running jobs have ended. Does nothing if the model is not loaded. */
  async unload(name: string): Promise<void> {
    if (this.#models.delete(name)) await this.#change((id) => ({ type: 'unload', id, name }));
  }

  /** Ends the thread after the current graph run, which cannot be interrupted. Pending requests reject with CLOSED. */
  async close(): Promise<void> {
    if (this.#ended === null) {
      this.#end(new AcceleratorError('CLOSED', 'the accelerator was closed'));
      this.#send({ type: 'close' });
    }
    await this.#exited;
  }

  #change(requestOf: (id: number) => WorkerRequest): Promise<ModelDescription | null> {
    this.#checkOpen();
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      const onReply: Pending['onReply'] = (reply) => {
        this.#pending.delete(id);
        if (reply.type === 'changed') resolve(reply.description);
      };
      this.#pending.set(id, { onReply, reject });
      this.#send(requestOf(id));
    });
  }

  #checkOpen(): void {
    if (this.#ended !== null) throw new AcceleratorError(this.#ended.code, this.#ended.message);
  }

  #cancel(id: number): void {
    if (this.#pending.delete(id)) this.#send({ type: 'cancel', id });
  }

  #onReply(reply: WorkerReply): void {
    if (!('id' in reply)) return;
    const pending = this.#pending.get(reply.id);
    if (pending === undefined) return; // The job was cancelled.
    try {
      if (reply.type === 'invalid') throw new InvalidRequest(reply.code, reply.message);
      if (reply.type === 'failed') throw new AcceleratorError(reply.code, reply.message);
      // This calls the job's `onText`, which may throw too.
      pending.onReply(reply);
    } catch (error) {
      this.#cancel(reply.id);
      pending.reject(error);
    }
  }

  /** Rejects all pending requests and all later ones, with the first reason given. */
  #end(reason: AcceleratorError): void {
    const { code, message } = (this.#ended ??= reason);
    for (const { reject } of this.#pending.values()) reject(new AcceleratorError(code, message));
    this.#pending.clear();
  }

  #send(request: WorkerRequest): void {
    this.#worker.postMessage(request);
  }
}

/** Resolves when the thread is ready. If it refuses or dies first, rejects after it has exited. */
function waitUntilReady(worker: Worker): Promise<void> {
  return new Promise((resolve, reject) => {
    let reason: AcceleratorError | null = null;
    const onReply = (reply: WorkerReply): void => {
      if (reply.type === 'refused') reason ??= new AcceleratorError('PROVIDER_UNAVAILABLE', reply.message);
      if (reply.type !== 'ready') return;
      worker.off('message', onReply).off('error', onError).off('exit', onExit);
      resolve();
    };
    const onError = (error: unknown): void => {
      reason ??= isRuntimeMissing(error)
        ? new AcceleratorError('RUNTIME_MISSING', RUNTIME_MISSING)
        : createDeathError(describeError(error));
    };
    const onExit = (exitCode: number): void => reject(reason ?? createDeathError(`exit code ${exitCode}`));
    worker.on('message', onReply).on('error', onError).on('exit', onExit);
  });
}

/** npm does not report an optional package that failed to install. */
export const RUNTIME_MISSING =
  'onnxruntime-node is not installed, or has no build for this machine. Compute nodes run their models with it. It is an optional package, so npm silently ' +
  'skips it if its installation fails. Set ONNXRUNTIME_NODE_INSTALL=skip, which skips its download of CUDA libraries ' +
  'from NuGet, and run `npm install onnxruntime-node` in the folder of node_modules. ' +
  `It has builds for Linux and Windows (x64, arm64) and macOS (arm64); this machine is ${process.platform} ${process.arch}. ` +
  'Everything but `live` works without it';

export function isRuntimeMissing(error: unknown): boolean {
  const { code, message } = error as NodeJS.ErrnoException;
  // On an unsupported platform the package installs, but `require` does not find its native binding.
  return /^(ERR_)?MODULE_NOT_FOUND$/.test(code ?? '') && /onnxruntime(-node|_binding)/.test(message);
}

function createDeathError(reason: string): AcceleratorError {
  return new AcceleratorError('WORKER_DIED', `the accelerator's thread died: ${reason}`);
}
