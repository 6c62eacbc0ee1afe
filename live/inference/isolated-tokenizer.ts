/** Runs a model's tokenizer and chat template in a child process, with limits on time and memory. */
import { fork, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findProgram } from '../base/programs.ts';
import { isFile } from './model-folder.ts';
import { UnsupportedModel } from './model.ts';
import type { Vocabulary } from './prompt-encoder.ts';
import { InvalidRequest, type ChatMessage } from './task.ts';
import type { TokenizerReply, TokenizerRequest } from './tokenizer-process.ts';

export interface TokenizerLimits {
  /** Timeout for one request, plus a second per 50,000 characters. Loading may take 12 times this timeout. */
  readonly timeoutMs: number;
  readonly heapMib: number;
}

export const DEFAULT_TOKENIZER_LIMITS: TokenizerLimits = { timeoutMs: 5_000, heapMib: 1_024 };

type Outcome = TokenizerReply | { readonly type: 'died' };

export class IsolatedTokenizer {
  readonly #folder: string;
  #generates = false;
  readonly #limits: TokenizerLimits;
  #child: ChildProcess | null = null;
  #onOutcome: ((outcome: Outcome) => void) | null = null;
  /** Requests are sent one at a time, so that a crash fails only the request that caused it. */
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  /** Before the first request, error details are safe to show, because they cannot contain user text. */
  #isLoading = true;

  constructor(folder: string, limits: TokenizerLimits) {
    if (!isFile(join(folder, 'tokenizer.json')))
      throw new UnsupportedModel(
        "the folder has no tokenizer.json; copy it from the model's repository, or create it in Python with " +
          '`AutoTokenizer.from_pretrained(NAME).save_pretrained(FOLDER)`',
      );
    this.#folder = folder;
    this.#limits = limits;
  }

  /** Starts the process, and tries the tokenizer and the chat template on a short text. */
  async start(generates: boolean): Promise<Vocabulary> {
    this.#generates = generates;
    const vocabulary = await this.#spawn();
    await this.encodeTexts(['Hello'], 4_096);
    if (vocabulary.hasChatTemplate) {
      await this.encodeChat([{ role: 'user', content: 'Hello' }], 4_096).catch((error: unknown) => {
        // A template may insist on a system message.
        if (!(error instanceof InvalidRequest)) throw error;
        if (error.code === 'context_length_exceeded')
          throw new UnsupportedModel(
            'the chat template turns one word into over 4096 tokens; correct it in chat_template.jinja',
          );
      });
    }
    this.#isLoading = false;
    return vocabulary;
  }

  encodeTexts(texts: readonly string[], contextTokens: number, truncates = false): Promise<Int32Array[]> {
    return this.#enqueue({ type: 'texts', texts, contextTokens, truncates, timeoutMs: this.#timeFor(texts) });
  }

  async encodeChat(messages: readonly ChatMessage[], contextTokens: number): Promise<Int32Array> {
    const timeoutMs = this.#timeFor(messages.map((message) => message.content));
    return (await this.#enqueue({ type: 'chat', messages, contextTokens, timeoutMs }))[0];
  }

  /** Resolves when all requests so far have ended. */
  drain(): Promise<unknown> {
    return this.#queue;
  }

  close(): void {
    this.#isClosed = true;
    this.#kill();
  }

  #timeFor(texts: readonly string[]): number {
    return this.#limits.timeoutMs + Math.floor(texts.reduce((sum, text) => sum + text.length, 0) / 50);
  }

  #enqueue(request: TokenizerRequest): Promise<Int32Array[]> {
    const result = this.#queue.then(async () => {
      if (this.#child === null) await this.#spawn();
      return (await this.#exchange(request)) as Int32Array[];
    });
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #spawn(): Promise<Vocabulary> {
    if (this.#isClosed) throw new Error('the model was unloaded');
    const program = fileURLToPath(findProgram('inference/tokenizer-process'));
    const child = fork(program, {
      execArgv: [`--max-old-space-size=${this.#limits.heapMib}`],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    this.#child = child;
    const onEnd = (): void => {
      if (this.#child === child) this.#kill();
    };
    child.on('error', onEnd).on('exit', onEnd);
    child.on('message', (reply: TokenizerReply) => {
      if (this.#child === child) this.#onOutcome?.(reply);
    });
    try {
      const timeoutMs = this.#limits.timeoutMs * 12;
      const request = { type: 'load', folder: this.#folder, generates: this.#generates, timeoutMs } as const;
      return (await this.#exchange(request)) as Vocabulary;
    } catch (error) {
      onEnd();
      throw error;
    }
  }

  #kill(): void {
    this.#child?.kill('SIGKILL');
    this.#child = null;
    this.#onOutcome?.({ type: 'died' });
  }

  async #exchange(request: TokenizerRequest): Promise<Vocabulary | Int32Array[]> {
    const outcome = await new Promise<Outcome>((resolve) => {
      this.#onOutcome = resolve;
      if (this.#child === null) resolve({ type: 'died' });
      else this.#child.send(request);
    });
    this.#onOutcome = null;
    if (outcome.type === 'done') return outcome.value;
    if (outcome.type === 'invalid') throw new InvalidRequest(outcome.code, outcome.message);
    const part = request.type === 'chat' ? 'chat template or tokenizer' : 'tokenizer';
    const problem = {
      timeout: `took longer than ${request.timeoutMs} ms`,
      died: `crashed or needed more than ${this.#limits.heapMib} MiB of memory`,
      failed: 'failed',
    }[outcome.type];
    if (!this.#isLoading) throw new Error(`the model's ${part} ${problem}`);
    if (outcome.type === 'failed' && outcome.hasRemedy) throw new UnsupportedModel(outcome.message);
    const detail = outcome.type === 'failed' ? ` (${outcome.message})` : '';
    const file = request.type === 'chat' ? 'the chat template' : 'tokenizer.json';
    throw new UnsupportedModel(`the ${part} ${problem}${detail}; correct or replace ${file}`);
  }
}
