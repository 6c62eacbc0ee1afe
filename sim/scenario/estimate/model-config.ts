/** Typed access to a Hugging Face config.json, in which each family of models has its own names. */

/** The input allows no estimate. The message gives the cause and the remedy. */
export class EstimateError extends Error {}

type Values = Readonly<Record<string, unknown>>;

const MAX_COUNT = 100_000_000;

/** Gemma 3's published files omit the values that are defaults in transformers. */
const GEMMA_3 = {
  vocab_size: 262_208,
  num_attention_heads: 8,
  num_key_value_heads: 4,
  head_dim: 256,
  max_position_embeddings: 131_072,
  sliding_window: 4_096,
};

export function asValues(value: unknown): Values {
  return typeof value === 'object' && value !== null ? (value as Values) : {};
}

export class ModelConfig {
  readonly values: Values;
  readonly type: string;
  /** True if the language model is one part of a model that also reads images or sound. */
  readonly isMultimodal: boolean;

  constructor(json: unknown) {
    const outer = asValues(json);
    const inner = outer['text_config'] ?? outer['llm_config'] ?? outer['language_config'];
    const set = [outer, asValues(inner)].flatMap(Object.entries).filter(([, value]) => value !== null);
    const values: Values = Object.fromEntries(set);
    this.type = /^[\w.-]{1,40}$/.exec(String(values['model_type'] ?? ''))?.[0] ?? 'unknown';
    this.values = this.type === 'gemma3_text' ? { ...GEMMA_3, ...values } : values;
    this.isMultimodal = Boolean(inner ?? outer['vision_config']);
  }

  get width(): number {
    return this.require('hidden_size', 'n_embd', 'n_embed', 'd_model');
  }

  /** Returns the language model's configuration with some keys replaced. Undefined values change nothing. */
  with(changes: object): ModelConfig {
    const set = Object.entries(changes).filter(([, value]) => value !== undefined);
    return new ModelConfig({ ...this.values, text_config: Object.fromEntries(set) });
  }

  /** Returns the first of these keys that is set. Files write 0 or -1 for a part that the model lacks. */
  count(...keys: string[]): number | undefined {
    const key = keys.find((one) => one in this.values && this.values[one] !== 0 && this.values[one] !== -1);
    if (key === undefined) return undefined;
    const value = this.values[key];
    if (typeof value === 'number' && Number.isInteger(value) && value > 0 && value <= MAX_COUNT) return value;
    throw new EstimateError(
      `${key} is ${JSON.stringify(value).slice(0, 40)}; expected a whole number from 1 to ${MAX_COUNT}`,
    );
  }

  require(...keys: string[]): number {
    const value = this.count(...keys);
    if (value !== undefined) return value;
    throw new EstimateError(
      `the configuration has no ${keys[0]}; give the config.json of a language model, or add the key to a copy of it`,
    );
  }

  flag(key: string): boolean | undefined {
    const value = this.values[key];
    if (value === undefined || typeof value === 'boolean') return value;
    throw new EstimateError(`${key} must be true or false, without quotes`);
  }

  list(key: string): readonly unknown[] | undefined {
    const value = this.values[key];
    return Array.isArray(value) ? value : undefined;
  }

  /** Returns the first key that matches and is not switched off. */
  findKey(pattern: RegExp): string | undefined {
    return Object.keys(this.values).find((key) => pattern.test(key) && Boolean(this.values[key]));
  }
}
