/** Turns generated tokens into text. The cost of a token does not depend on the length of the output. */
import type { TokenBytes } from './token-bytes.ts';

export class TextStream {
  /** True once a stop sequence has appeared. */
  isStopped = false;
  readonly #vocabulary: TokenBytes;
  readonly #stops: readonly string[];
  /** Holds back the bytes of an incomplete character. */
  readonly #utf8 = new TextDecoder('utf-8', { ignoreBOM: true });
  /** Text that may be the beginning of a stop sequence. */
  #held = '';
  #dropsSpace: boolean;

  /** @param startsText true for a chat reply, false for a continuation of the prompt */
  constructor(vocabulary: TokenBytes, stops: readonly string[], startsText: boolean) {
    this.#vocabulary = vocabulary;
    // A lone surrogate never occurs in the output, but it would match half of a character.
    this.#stops = stops.filter((stop) => stop !== '' && !/\p{Surrogate}/u.test(stop));
    this.#dropsSpace = startsText && vocabulary.stripsLeadingSpace;
  }

  /** Returns the text that is now certain to be part of the output. */
  push(id: number): string {
    const { bytes, offsets } = this.#vocabulary;
    // Models often have more logits than their tokenizer has tokens.
    if (id + 1 >= offsets.length) return '';
    let text = this.#utf8.decode(bytes.subarray(offsets[id], offsets[id + 1]), { stream: true });
    if (this.#dropsSpace && text !== '') {
      this.#dropsSpace = false;
      if (text.startsWith(' ')) text = text.slice(1);
    }
    if (this.#stops.length === 0) return text;
    text = this.#held + text;
    const stopAt = Math.min(...this.#stops.map((stop) => text.indexOf(stop)).filter((at) => at >= 0));
    this.isStopped = stopAt !== Infinity;
    const end = this.isStopped ? stopAt : this.#findPossibleStop(text);
    this.#held = this.isStopped ? '' : text.slice(end);
    return text.slice(0, end);
  }

  /** Returns the text that was held back. The bytes of an incomplete last character are dropped. */
  end(): string {
    return this.#held;
  }

  #findPossibleStop(text: string): number {
    for (let at = 0; at < text.length; at++) {
      const rest = text.slice(at);
      if (this.#stops.some((stop) => stop.startsWith(rest))) return at;
    }
    return text.length;
  }
}
