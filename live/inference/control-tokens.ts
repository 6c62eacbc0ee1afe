/**
 * Keeps users' text from becoming control tokens such as `<|im_end|>` or `[SEP]`.
 *
 * Before the tokenizer is built, every control token is renamed to a marker that contains a random secret. A control
 * token's usual spelling is then ordinary text, wherever it comes from and however a template or a normalizer
 * transforms it. Only our own code and the chat template's literals can contain a marker.
 */
import { randomBytes } from 'node:crypto';

/** The parts of tokenizer.json that we read or rewrite. */
export interface TokenizerJson {
  added_tokens: { id: number; content: string; special?: boolean }[];
  model: {
    vocab: Record<string, number> | [string, number][];
    merges?: (string | [string, string])[];
    unk_token?: string | null;
  };
  normalizer: unknown;
  pre_tokenizer: unknown;
  decoder: { type: string } | null;
}

/** Some control tokens, such as `<think>` and `<tool_call>`, are added tokens that are not flagged as special. */
const MARKUP = /^(?:<.+>|\[.+\])$/s;
/** Gemma has added tokens for these HTML tags. They are ordinary text. */
const HTML_TAG =
  /^<\/?(?:table|caption|thead|tbody|tfoot|tr|th|td|h[1-6]|blockquote|strong|em|b|i|u|s|sub|sup|code|a|html|body|img|span|bbox|ul|li|div|iframe|footer)>$/;

export class ControlTokens {
  readonly #markers = new Map<string, string>();
  readonly #pattern: RegExp;

  /** @param named the tokens that tokenizer_config.json names as BOS, EOS and so on */
  constructor(addedTokens: TokenizerJson['added_tokens'], named: readonly (string | undefined)[]) {
    // Digits and private-use characters are not changed by case filters or by JSON encoding.
    const secret = BigInt(`0x${randomBytes(12).toString('hex')}`);
    for (const { id, content, special } of addedTokens) {
      const isMarkup = MARKUP.test(content) && !HTML_TAG.test(content);
      if (content !== '' && (special === true || isMarkup || named.includes(content)))
        this.#markers.set(content, `\uE000${secret}${id}\uE001`);
    }
    const longestFirst = [...this.#markers.keys()].sort((a, b) => b.length - a.length);
    const escaped = longestFirst.map((token) => token.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
    this.#pattern = new RegExp(escaped.length === 0 ? '(?!)' : escaped.join('|'), 'g');
  }

  /** Returns a control token's marker. Any other token is returned unchanged. */
  markerOf(token: string): string {
    return this.#markers.get(token) ?? token;
  }

  /** Finds the usual spellings of control tokens in a text, and returns them by offset. */
  find(text: string): Map<number, string> {
    return new Map(Array.from(text.matchAll(this.#pattern), (match) => [match.index, match[0]]));
  }

  replace(text: string, replacement: (token: string, offset: number) => string): string {
    return text.replace(this.#pattern, replacement);
  }

  /** Renames the control tokens in place. The base vocabulary matters too: a Unigram model would find `</s>` there. */
  rename({ added_tokens, model }: TokenizerJson): void {
    for (const token of added_tokens) token.content = this.markerOf(token.content);
    if (typeof model.unk_token === 'string') model.unk_token = this.markerOf(model.unk_token);
    const { vocab } = model;
    if (Array.isArray(vocab)) {
      for (const entry of vocab) entry[0] = this.markerOf(entry[0]);
      return;
    }
    for (const [token, marker] of this.#markers) {
      if (!Object.hasOwn(vocab, token)) continue;
      vocab[marker] = vocab[token];
      delete vocab[token];
    }
    if (model.merges === undefined) return;
    model.merges = model.merges.filter(
      (merge) => !this.#markers.has(typeof merge === 'string' ? merge.replace(' ', '') : merge.join('')),
    );
  }
}
