/** Turns texts and conversations into token ids. This code interprets the model's files, so it runs in tokenizer-process.ts. */
import { Tokenizer } from '@huggingface/tokenizers';
import { ChatTemplate, readTemplateSource, tokenText } from './chat-template.ts';
import { ControlTokens, type TokenizerJson } from './control-tokens.ts';
import { readConfig, readJson } from './model-folder.ts';
import { UnsupportedModel, describeError } from './model.ts';
import { InvalidRequest, type ChatMessage } from './task.ts';
import { listTokenBytes, type TokenBytes } from './token-bytes.ts';
import { correctNormalizer } from './tokenizer-corrections.ts';

/** What the decode loop needs to know about a tokenizer. */
export interface Vocabulary extends TokenBytes {
  readonly hasChatTemplate: boolean;
  readonly eosId: number | undefined;
}

/** The members of the library's tokenizer that we use. Its own declarations do not resolve under NodeNext. */
interface LibraryTokenizer {
  encode(text: string): { ids: (number | undefined)[] };
  token_to_id(token: string): number | undefined;
  readonly model: { readonly vocab: readonly (string | undefined)[] };
  readonly decoder: ((tokens: string[]) => string) | null;
  post_processor: ((tokens: string[], pair: null, addSpecial: true) => { tokens: string[] }) | null;
}

const MAX_TOKENIZER_MIB = 128;
/** A text with more characters than this for each token of the context is refused without tokenizing it. */
const MAX_CHARACTERS_PER_TOKEN = 128;

export class PromptEncoder {
  readonly vocabulary: Vocabulary;
  readonly #tokenizer: LibraryTokenizer;
  readonly #template: ChatTemplate | null = null;
  /** The tokens that the model expects around a text, such as `[CLS]` and `[SEP]`. */
  readonly #before: number[];
  readonly #after: number[];

  /** @param generates whether the model generates text, and therefore needs its chat template and its decoder */
  constructor(folder: string, generates: boolean) {
    const json = readJson(folder, 'tokenizer.json', MAX_TOKENIZER_MIB) as TokenizerJson;
    const config = {
      ...readConfig(folder, 'special_tokens_map.json'),
      ...readConfig(folder, 'tokenizer_config.json'),
    };
    const eos = tokenText(config['eos_token']);
    json.added_tokens ??= [];
    const controls = new ControlTokens(json.added_tokens, [eos, tokenText(config['bos_token'])]);
    const added = json.added_tokens.map((token) => ({ ...token }));
    controls.rename(json);
    json.normalizer = correctNormalizer(json.normalizer);
    // Python's fast tokenizers take their behaviour from tokenizer.json alone, so the library gets no configuration.
    const tokenizer = new Tokenizer(json, {}) as unknown as LibraryTokenizer;
    this.#tokenizer = tokenizer;
    const idOf = (token: string): number | undefined => tokenizer.token_to_id(controls.markerOf(token));

    const frame = tokenizer.post_processor?.([''], null, true).tokens ?? [''];
    tokenizer.post_processor = null;
    this.#before = checkIds(frame.slice(0, frame.indexOf('')).map(idOf));
    this.#after = checkIds(frame.slice(frame.indexOf('') + 1).map(idOf));

    const source = generates ? readTemplateSource(folder, config) : null;
    try {
      if (source !== null) this.#template = new ChatTemplate(source, config, controls);
    } catch (error) {
      throw new UnsupportedModel(
        `the chat template cannot be parsed (${describeError(error)}); correct it in chat_template.jinja`,
      );
    }
    const tokens = generates ? tokenizer.model.vocab : [];
    this.vocabulary = {
      ...listTokenBytes(tokens, added, json.decoder?.type === 'ByteLevel' ? 'ByteLevel' : tokenizer.decoder),
      hasChatTemplate: source !== null,
      eosId: eos === undefined ? undefined : idOf(eos),
    };
  }

  /** @param truncates whether to drop the end of a long text. The special tokens around it stay. */
  encodeText(text: string, contextTokens: number, truncates = false): Int32Array {
    if (!truncates) return this.#encode(this.#before, text, this.#after, contextTokens);
    const ids = this.#encode(
      this.#before,
      text.slice(0, contextTokens * MAX_CHARACTERS_PER_TOKEN),
      [],
      Infinity,
    );
    return Int32Array.from([...ids.subarray(0, contextTokens - this.#after.length), ...this.#after]);
  }

  encodeChat(messages: readonly ChatMessage[], contextTokens: number): Int32Array {
    if (this.#template === null)
      throw new InvalidRequest('invalid_value', 'this model has no chat template; use completions instead');
    checkLength(
      messages.reduce((sum, { content }) => sum + content.length, 0),
      contextTokens,
    );
    return this.#encode([], this.#template.render(messages), [], contextTokens);
  }

  #encode(before: number[], text: string, after: number[], contextTokens: number): Int32Array {
    checkLength(text.length, contextTokens);
    const ids = before.concat(checkIds(this.#tokenizer.encode(text).ids), after);
    if (ids.length > contextTokens)
      throw new InvalidRequest(
        'context_length_exceeded',
        `the input has ${ids.length} tokens, but the model accepts at most ${contextTokens}; shorten it`,
      );
    return Int32Array.from(ids);
  }
}

function checkLength(characters: number, contextTokens: number): void {
  if (characters <= contextTokens * MAX_CHARACTERS_PER_TOKEN) return;
  throw new InvalidRequest(
    'context_length_exceeded',
    `the input has ${characters} characters, but the model accepts at most ${contextTokens} tokens; shorten it`,
  );
}

function checkIds(ids: (number | undefined)[]): number[] {
  if (ids.includes(undefined))
    throw new Error('the tokenizer produced a token that is not in its vocabulary');
  return ids as number[];
}
