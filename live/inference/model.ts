/** The interface between the accelerator's thread and a loaded ONNX model. */
import type { FinishReason, InferenceJob, TokenLogprob } from './task.ts';

/** Where a model runs: the CPU, any GPU that Dawn drives (Vulkan, Metal, Direct3D), or an NVIDIA GPU. */
export type Provider = 'cpu' | 'webgpu' | 'cuda';

/** A compute node's optional settings for its models. */
export interface ComputeOptions {
  /** The index of the CUDA device. The default is 0. */
  readonly device?: number | undefined;
  /** The most tokens in a prompt and its output together, if that is less than the model allows. */
  readonly contextLimit?: number | undefined;
  /** Memory for the KV caches of each language model's running jobs. By default, there is no limit. */
  readonly kvCacheBytes?: number | undefined;
  /** The number of concurrent jobs that share that memory. The default is 1. */
  readonly kvCacheSlots?: number | undefined;
}

/** How token vectors become one vector. `graph` means that the ONNX graph does it. */
export type Pooling = 'mean' | 'cls' | 'max' | 'lasttoken' | 'graph';

export interface ModelDescription {
  readonly task: 'embedding' | 'generation';
  /** The token limit for one input, or for a prompt and its output together. `Infinity` for an n-gram model. */
  readonly contextTokens: number;
  readonly hasChatTemplate: boolean;
  /** Null for a language model. */
  readonly pooling: Pooling | null;
  /** Sentences for the operator, such as assumptions about the model or operators that run on the CPU. */
  readonly notes: readonly string[];
}

/** The work done since the previous report. Token counts are increments. */
export interface Progress {
  readonly promptTokens: number;
  readonly generatedTokens: number;
  /** The part of `promptTokens` that came from the prompt cache. */
  readonly cachedTokens?: number;
  /** True if the job did nothing but wait for memory. */
  readonly hasWaited?: boolean;
  readonly text?: string;
  readonly logprobs?: readonly TokenLogprob[];
  readonly vectors?: readonly Float32Array[];
  /** Present in a job's last report, and only there. */
  readonly finishReason?: FinishReason;
}

/** The part of a job that can be sent to another thread. */
export type ModelJob = Pick<InferenceJob, 'task' | 'maxTokens' | 'budgetTokens' | 'cachePartition'>;

export interface LoadedModel {
  readonly description: ModelDescription;
  /** Yields after each run of the graph. The caller cancels a job by not asking for the next report. */
  run(job: ModelJob): AsyncGenerator<Progress, void>;
  release(): Promise<void>;
}

/** A model that cannot be loaded. The message names the cause and the remedy. */
export class UnsupportedModel extends Error {
  override readonly name = 'UnsupportedModel';
  readonly code: 'MODEL_MISSING' | 'MODEL_REFUSED' | 'MODEL_SIGNATURE' | 'MODEL_PROVIDER';

  constructor(message: string, code: UnsupportedModel['code'] = 'MODEL_REFUSED') {
    super(message);
    this.code = code;
  }
}

export function describeError(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).trim();
}

/** The command that converts a model with safetensors weights to ONNX. */
export function exportCommand(task: 'text-generation-with-past' | 'feature-extraction'): string {
  if (task === 'feature-extraction') return 'the commands for embedding models in docs/guides/models.md';
  return `\`optimum-cli export onnx --model OWNER/NAME --task ${task} FOLDER\``;
}
