/**
 * Fits a conversation into a model's context. Only the compute node knows the context's size and the tokenizer, so the
 * page halves a prompt each time that it is refused as too long. Such refusals are not billed.
 */
import { GatewayRefused } from '../client/gateway-calls.ts';

export interface Exchange {
  readonly question: string;
  readonly answer: string;
}

export interface Prompt {
  readonly text: string;
  /** Earlier questions and answers, alternating. */
  readonly history: readonly string[];
  readonly isTrimmed: boolean;
  /** The size as JSON, and the limit that the prompt was trimmed to. */
  readonly bytes: number;
  readonly limitBytes: number;
}

/** This is below the body limit of `POST /v1/ask`. */
const MAX_PROMPT_BYTES = 480_000;
/** A shorter excerpt of the last exchange would be useless. */
const MIN_EXCERPT_BYTES = 100;
/** Some chat templates reject an empty message. */
const NO_ANSWER = '…';

/** Separates the reasoning that some models write before their answer. */
export function splitReasoning(output: string): { reasoning: string; answer: string } {
  const [all = '', reasoning = ''] =
    /^\s*<think>(.*?)(?:<\/think>\s*|$)/s.exec(output) ?? findUnopenedReasoning(output);
  return { reasoning: reasoning.trim(), answer: output.slice(all.length) };
}

/** If an upstream's chat template writes `<think>`, the output has only the closing tag. A quoted tag ends nothing. */
function findUnopenedReasoning(output: string): string[] {
  const [all = '', reasoning = ''] = /^(.*?)(?<!`)<\/think>\s*/s.exec(output) ?? [];
  const isInCode = (reasoning.match(/^ *```/gm) ?? []).length % 2 === 1;
  return isInCode || reasoning.includes('<think>') ? [] : [all, reasoning];
}

/** Calls `ask` with ever less of the conversation until the model accepts it. The new message is never shortened. */
export async function askTrimming<T>(
  earlier: readonly Exchange[],
  text: string,
  ask: (prompt: Prompt) => Promise<T>,
  limitBytes = MAX_PROMPT_BYTES,
): Promise<{ outcome: T; prompt: Prompt }> {
  const prompt = buildPrompt(earlier, text, limitBytes);
  try {
    return { outcome: await ask(prompt), prompt };
  } catch (error) {
    const isTooLong = error instanceof GatewayRefused && error.reason?.code === 'context-length-exceeded';
    if (!isTooLong || prompt.history.length === 0) throw error;
    return askTrimming(earlier, text, ask, Math.min(limitBytes, prompt.bytes) / 2);
  }
}

function buildPrompt(earlier: readonly Exchange[], text: string, limitBytes: number): Prompt {
  const history: string[] = [];
  let room = limitBytes - sizeOf(text);
  let isTrimmed = false;
  for (const exchange of earlier.toReversed()) {
    const pair = [exchange.question, splitReasoning(exchange.answer).answer || NO_ANSWER];
    isTrimmed = sizeOf(pair) > room;
    if (isTrimmed) {
      // “Continue” needs the start of the last question and the end of its answer.
      if (history.length === 0 && room >= MIN_EXCERPT_BYTES) {
        const question = shorten(pair[0], room / 2, 'start');
        history.push(question, shorten(pair[1], room - sizeOf(question), 'end'));
      }
      break;
    }
    history.unshift(...pair);
    room -= sizeOf(pair);
  }
  return { text, history, isTrimmed, limitBytes, bytes: sizeOf([...history, text]) };
}

function shorten(text: string, bytes: number, kept: 'start' | 'end'): string {
  const characters = Array.from(text);
  const count = Math.max(1, Math.floor((characters.length * bytes) / sizeOf(text)));
  return (kept === 'start' ? characters.slice(0, count) : characters.slice(-count)).join('');
}

function sizeOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}
