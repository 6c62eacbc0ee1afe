/**
 * The process that runs one model's tokenizer and chat template. It is a process because V8 aborts the whole program
 * when a thread makes one large allocation beyond its heap limit. It enforces its own time limit, so that it also ends
 * if its parent is killed during an endless loop.
 */
import { Script, createContext } from 'node:vm';
import { UnsupportedModel, describeError } from './model.ts';
import { PromptEncoder, type Vocabulary } from './prompt-encoder.ts';
import { InvalidRequest, type ChatMessage, type InvalidRequestCode } from './task.ts';

export type TokenizerRequest = { readonly timeoutMs: number } & (
  | { readonly type: 'load'; readonly folder: string; readonly generates: boolean }
  | {
      readonly type: 'texts';
      readonly texts: readonly string[];
      readonly contextTokens: number;
      readonly truncates: boolean;
    }
  | { readonly type: 'chat'; readonly messages: readonly ChatMessage[]; readonly contextTokens: number }
);

export type TokenizerReply =
  | { readonly type: 'done'; readonly value: Vocabulary | Int32Array[] }
  | { readonly type: 'invalid'; readonly code: InvalidRequestCode; readonly message: string }
  | { readonly type: 'timeout' }
  /** The message may quote the request. */
  | { readonly type: 'failed'; readonly message: string; readonly hasRemedy: boolean };

const context = createContext({});
const script = new Script('work()');
let encoder: PromptEncoder;

process.on('message', (request: TokenizerRequest) => process.send?.(answer(request)));
// Ctrl-C reaches the whole process group. The parent decides when to stop, and this process ends with the channel.
process.on('SIGINT', () => undefined);

function answer(request: TokenizerRequest): TokenizerReply {
  try {
    context['work'] = () => work(request);
    const value = script.runInContext(context, { timeout: request.timeoutMs }) as ReturnType<typeof work>;
    return { type: 'done', value };
  } catch (error) {
    if (error instanceof InvalidRequest) return { type: 'invalid', code: error.code, message: error.message };
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return { type: 'timeout' };
    const message = describeError(error).slice(0, 500);
    return { type: 'failed', message, hasRemedy: error instanceof UnsupportedModel };
  } finally {
    context['work'] = null;
  }
}

function work(request: TokenizerRequest): Vocabulary | Int32Array[] {
  switch (request.type) {
    case 'load':
      encoder = new PromptEncoder(request.folder, request.generates);
      return encoder.vocabulary;
    case 'texts':
      return request.texts.map((text) => encoder.encodeText(text, request.contextTokens, request.truncates));
    case 'chat':
      return [encoder.encodeChat(request.messages, request.contextTokens)];
  }
}
