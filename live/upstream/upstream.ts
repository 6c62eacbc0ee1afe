/**
 * A backend that runs jobs on an OpenAI-compatible server, such as llama.cpp, vLLM or Ollama.
 *
 * `probes.ts` identifies the server, and `abilities.ts` records what it can do. A job is checked against that record
 * (`task-checks.ts`), waits for its turn (`turns.ts`), and is sent by `generation.ts` or `embedding.ts`.
 */
import { once } from 'node:events';
import type { Backend, EmbedTask, InferenceJob, InferenceResult } from '../inference/task.ts';
import { abilitiesOf, DEFAULT_SLOTS, type Abilities, type Reported } from './abilities.ts';
import { readApiKey, type UpstreamConfig } from './config.ts';
import { Connection, DEFAULT_LIMITS, type Limits } from './connection.ts';
import { embed, overwriteInputs } from './embedding.ts';
import { ContextFull, describeFailure, LengthRejection, UpstreamBusy, UpstreamError } from './errors.ts';
import { generate, type Result, type Target } from './generation.ts';
import { Health } from './health.ts';
import { markChat } from './ollama-markers.ts';
import type { OllamaModel } from './ollama-model.ts';
import type { GenerateTask } from './openai-dialect.ts';
import { checkCloudName, identify, ignoreLastingError } from './probes.ts';
import type { Turns } from './turns.ts';
import { SharedModel } from './shared-model.ts';
import { checkTask, explainOverflow, fitTask, resolveTask } from './task-checks.ts';
import { promptOf, textBytes } from './token-estimates.ts';

const PROBE_INTERVAL_MS = 15_000;
/** Fewer than most text has, so that a reservation of the context is usually large enough. */
const RESERVED_BYTES_PER_TOKEN = 3;

export class Upstream implements Backend {
  /** The operator's entry, with the `server` that the node has recognised. */
  config: UpstreamConfig;
  readonly health = new Health();
  /** Called when `abilities.slots` may have changed. */
  onSlots: () => void = () => undefined;
  private readonly entry: UpstreamConfig;
  private readonly connection: Connection;
  private readonly ollamaModel: OllamaModel;
  private readonly shared: SharedModel;
  private reported: Reported = {};
  private timer: NodeJS.Timeout | undefined;
  private probing: Promise<void> | undefined;
  private isIdentified = false;
  private hasBeenIdentified = false;
  private isWarm = false;
  private running = 0;
  private listedInstead: readonly string[] = [];
  private hasAnswered = false;
  private hasFilledContext = false;

  /** Reads the API key, but does not contact the server. Throws UpstreamConfigError if the key is missing. */
  constructor(config: UpstreamConfig, limits: Partial<Limits> = {}, shared = new SharedModel([config])) {
    this.config = this.entry = config;
    const silence = config.silenceSeconds !== undefined && { idleMs: config.silenceSeconds * 1_000 };
    this.connection = new Connection(config.url, readApiKey(config), {
      ...DEFAULT_LIMITS,
      ...silence,
      ...limits,
    });
    this.shared = shared;
    this.ollamaModel = shared.onOllama(this.connection);
  }

  get abilities(): Abilities {
    const abilities = abilitiesOf(this.config, this.ollama?.reported ?? this.reported);
    // Jobs that reach a server cannot be taken back, and an unknown one may run one at a time.
    return this.hasBeenIdentified || this.config.slots !== undefined ? abilities : { ...abilities, slots: 1 };
  }

  /** The names that the server lists instead of `upstreamModel`. Empty once a job has succeeded under that name. */
  get otherNames(): readonly string[] {
    return this.hasAnswered ? [] : this.listedInstead;
  }

  /** Probes the server now, and then periodically. Some servers answer nothing else during a job, so jobs replace probes. */
  watch(onChange: Health['onChange']): void {
    this.health.onChange = onChange;
    this.timer ??= setInterval(() => {
      if (this.running === 0 || !this.isWarm) void this.probe();
    }, PROBE_INTERVAL_MS).unref();
    void this.probe();
  }

  /** Updates `health`. Never rejects. */
  probe(): Promise<void> {
    return (this.probing ??= this.checkServer()
      .then(
        () => null,
        (error: Error) =>
          error instanceof UpstreamBusy ? null : describeFailure(error, this.config.upstreamModel),
      )
      .then((problem) => {
        this.probing = undefined;
        this.isWarm = problem === null;
        // The server may come back with other settings.
        if (problem !== null) this.ollamaModel.isChosen = false;
        this.health.noteProbe(problem);
      }));
  }

  async run(job: InferenceJob): Promise<InferenceResult> {
    const startMs = performance.now();
    const task = resolveTask(job.task, this.config);
    if (task.kind !== 'embed') checkTask(task);
    this.running++;
    try {
      await this.prepare(job.signal).catch((error: unknown) => {
        // A cancelled job sends nothing, and still needs a result.
        if (!job.signal?.aborted) throw error;
      });
      const result = await (task.kind === 'embed'
        ? this.embed(task, job)
        : this.generate(fitTask(task, this.abilities), job));
      // A job that was cancelled before its first token may have interrupted the loading of the model.
      this.isWarm = !job.signal?.aborted || result.generatedTokens > 0;
      this.hasAnswered ||= this.isWarm;
      if (this.isWarm) this.health.noteJob(null);
      return {
        ...result,
        provider: 'upstream',
        computeUs: Math.round((performance.now() - startMs) * 1_000),
      };
    } catch (error) {
      if (error instanceof LengthRejection) {
        this.health.noteOverflow();
        this.reported = {
          ...this.reported,
          contextTokens: error.contextTokens ?? this.reported.contextTokens,
        };
        throw explainOverflow(task, error, this.abilities);
      }
      if (error instanceof UpstreamError && !(error instanceof UpstreamBusy)) {
        this.isWarm = this.isIdentified = false;
        this.health.noteJob(describeFailure(error, this.config.upstreamModel));
      }
      throw error;
    } finally {
      this.running--;
    }
  }

  /** Closes all connections. Jobs in progress fail. */
  close(): void {
    clearInterval(this.timer);
    this.health.onChange = () => undefined;
    this.connection.close();
  }

  private get ollama(): OllamaModel | undefined {
    return this.config.server === 'ollama' ? this.ollamaModel : undefined;
  }

  private get turns(): Turns {
    const { config, ollama, reported } = this;
    return this.shared.caches.turnsAt(config, ollama?.weights ?? reported.weights ?? config.upstreamModel);
  }

  private async checkServer(): Promise<void> {
    await this.identify();
    checkCloudName(this.config);
    const { ollama } = this;
    await ollama?.inspect();
    if (!this.isWarm || ollama?.isChosen === false) await ollama?.warm();
  }

  private async identify(signal?: AbortSignal): Promise<void> {
    try {
      const { server, otherNames = [], reported } = await identify(this.connection, this.entry, signal);
      this.listedInstead = otherNames;
      // An inconclusive probe must not turn off the options that prevent truncation and cache sharing.
      if (server !== undefined) this.config = { ...this.entry, server };
      this.reported = reported ?? this.reported;
      this.isIdentified = true;
      this.noteIdentified();
    } catch (error) {
      if (!(error instanceof UpstreamBusy)) this.isIdentified = false;
      throw error;
    }
  }

  private noteIdentified(): void {
    this.hasBeenIdentified = true;
    this.onSlots();
  }

  /** Runs the checks that must pass before a prompt is sent. */
  private async prepare(signal?: AbortSignal): Promise<void> {
    if (!this.isIdentified)
      await this.identify(signal).catch((error: UpstreamError) => {
        // An API key may allow jobs but not the list of models.
        ignoreLastingError(error);
        this.noteIdentified();
      });
    checkCloudName(this.config);
    const { ollama } = this;
    // `ollama cp` can give the model's name to a cloud model at any time.
    await ollama?.inspect(signal);
    if (ollama?.isChosen !== false || signal?.aborted) return;
    await Promise.race([ollama.warm(), ...(signal ? [once(signal, 'abort')] : [])]);
  }

  private targetOf({ cachePartition }: InferenceJob): Target {
    const { connection, config } = this;
    // The entry may name vLLM wrongly, and other servers would share pod data in their cache.
    const mayReuse = config.reusePrefix === true && (!config.mayReceivePods || config.server === 'vllm');
    return {
      connection,
      config,
      ollama: this.ollama?.loadOptions,
      salt:
        mayReuse && cachePartition !== undefined ? this.shared.caches.salts.of(cachePartition) : undefined,
      onContextFull: () => (this.hasFilledContext = true),
    };
  }

  /** True unless the operator lets all callers share the server's cache. */
  private get isIsolated(): boolean {
    return this.config.reusePrefix !== true || this.config.mayReceivePods;
  }

  private embed(task: EmbedTask, job: InferenceJob): Promise<Result> {
    const target = this.targetOf(job);
    const work = (): Promise<Result> => embed(target, task, job);
    if (!this.isIsolated || !['llama.cpp', 'ollama'].includes(this.config.server)) return work();
    const clear = (): Promise<void> => overwriteInputs(target, this.reported.slots ?? 1);
    return this.turns.takeAfterClearing(
      this.shared.caches.salts.of(job.cachePartition),
      clear,
      job.signal,
      work,
    );
  }

  private async generate(task: GenerateTask, job: InferenceJob): Promise<Result> {
    const { ollama, turns } = this;
    const run = (sent = task): Promise<Result> => generate(this.targetOf(job), sent, job);
    if (ollama !== undefined && this.isIsolated) {
      const salt = this.shared.caches.salts.of(job.cachePartition);
      // A marker would change a completion's text, and the answer that a seed promises to repeat.
      if (task.kind === 'chat' && task.sampling.seed === undefined)
        return turns.take(0, job.signal, () => run(markChat(task, salt, ollama.layout)));
      return turns.takeAfterClearing(salt, (isFirst) => ollama.clearCache(isFirst), job.signal, run);
    }
    return turns.take(this.shareOfContext(task, job), job.signal, run).catch((error: unknown) => {
      if (!(error instanceof ContextFull)) throw error;
      return turns.take(1, job.signal, run);
    });
  }

  /**
   * Returns the part of the context that a job reserves. By default, llama.cpp has four slots with one common context, and
   * stops all of its jobs when that is full. It does not report whether the context is common.
   */
  private shareOfContext(task: GenerateTask, { maxTokens }: InferenceJob): number {
    const { slots, slotsSource } = this.abilities;
    const { contextTokens } = this.reported;
    const hasDefaultSlots = slotsSource === 'server' && slots === DEFAULT_SLOTS['llama.cpp'];
    if (contextTokens === undefined || !(hasDefaultSlots || this.hasFilledContext)) return 0;
    const promptTokens = textBytes(promptOf(task)) / RESERVED_BYTES_PER_TOKEN;
    return (promptTokens + (maxTokens || contextTokens / slots)) / contextTokens;
  }
}
