/** The file that onnxruntime-genai's builder writes in place of config.json and generation_config.json. */
export const BUILDER_CONFIG = 'genai_config.json';

/** The content of one of a model's JSON files. */
export type Config = Readonly<Record<string, unknown>>;

export function asConfig(value: unknown): Config {
  return typeof value === 'object' && value !== null ? (value as Config) : {};
}
