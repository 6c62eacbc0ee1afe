/** Finds the matrices that a quantised checkpoint keeps in more bits than the rest. */
import { asValues, EstimateError, type ModelConfig } from './model-config.ts';
import { readQuantisation } from './precision.ts';

type Matcher = (name: string) => boolean;

/** The names of the list in transformers, compressed-tensors, ModelOpt, bitsandbytes, vLLM and Quark. */
const SKIP_KEYS = [
  'modules_to_not_convert',
  'ignore',
  'exclude_modules',
  'llm_int8_skip_modules',
  'ignored_layers',
  'exclude',
];
/** The paths under which checkpoints store a language model's layers. */
const ROOTS = ['', 'model.', 'model.language_model.', 'language_model.model.', 'backbone.'];

/** Returns the least bytes per weight of a module such as `layers.3.self_attn.q_proj`, or 0 if it has no minimum. */
export function readLeastBytes(config: ModelConfig): (name: string) => number {
  const settings = readQuantisation(config) ?? {};
  const isSkipped = matchAny(SKIP_KEYS.flatMap((key) => settings[key] ?? []));
  // A checkpoint of mixed formats lists each quantised module, or the targets of each format.
  const listed = Object.entries(asValues(settings['quantized_layers']));
  const isListed = matchAny(listed.map(([name]) => name));
  const groups = Object.values(asValues(settings['config_groups'])).map(asValues);
  const hasEightBits = matchAny([
    ...listed
      .filter(([, format]) => String(asValues(format)['quant_algo']).includes('FP8'))
      .map(([name]) => name),
    ...groups.flatMap(({ weights, targets }) => (asValues(weights)['num_bits'] === 8 ? (targets ?? []) : [])),
  ]);
  const groupedBytes = Math.max(
    readGroupedBytes(settings['bits'], settings['group_size']),
    ...groups
      .map(({ weights }) => asValues(weights))
      .filter(({ type }) => type === 'int')
      .map((weights) => readGroupedBytes(weights['num_bits'], weights['group_size'])),
  );
  return (name) => {
    const isRouter = name.endsWith('.gate');
    if (isRouter || isSkipped(name) || (listed.length > 0 && !isListed(name))) return 2;
    return hasEightBits(name) ? 1 : groupedBytes;
  };
}

/** Each group of 4-bit integers has a 16-bit scale, so small groups take more memory. */
function readGroupedBytes(bits: unknown, groupSize: unknown): number {
  return bits === 4 && typeof groupSize === 'number' && groupSize >= 1 ? 0.5 + 2 / groupSize : 0;
}

/** An entry is a part of a module's path, a pattern with `*`, or a regular expression after `re:`. */
function matchAny(entries: readonly unknown[]): Matcher {
  const texts = [...new Set(entries.map((entry) => useOwnNames(String(entry))))];
  const isPattern = (text: string): boolean => text.startsWith('re:') || text.includes('*');
  const paths = new Set(texts.filter((text) => !isPattern(text)));
  const patterns = texts.filter(isPattern).map(compilePattern);
  if (texts.length === 0) return () => false;
  return (name) =>
    ROOTS.some((root) => patterns.some((pattern) => pattern.test(root + name))) ||
    listSubpaths(name).some((path) => paths.has(path));
}

/** Translates each family's names into those of `Matrix`, where the first expert stands for all. */
function useOwnNames(entry: string): string {
  return entry
    .replace(/^((model|language_model|backbone)\.)+(?=layers\.)/, '')
    .replace(/block_sparse_moe|feed_forward/, 'mlp')
    .replace('shared_experts', 'shared_expert')
    .replace(/\.experts\.(\d+\.\w+|(gate_up|down)_proj)$/, '.experts');
}

function compilePattern(text: string): RegExp {
  if (!text.startsWith('re:')) {
    const literals = text.split(/\*+/).map((part) => part.replace(/\W/g, '\\$&'));
    return new RegExp(`^${literals.join('.*')}(\\.|$)`);
  }
  try {
    return new RegExp(`^(?:${text.slice('re:'.length)})`);
  } catch {
    throw new EstimateError(
      `quantization_config has the pattern ${JSON.stringify(text.slice(0, 60))}, which cannot be read; simplify it in a copy of the file`,
    );
  }
}

/** Returns `a`, `a.b` and `b` for `a.b`. */
function listSubpaths(name: string): string[] {
  const parts = name.split('.');
  return parts.flatMap((_, start) =>
    parts.slice(start).map((__, i) => parts.slice(start, start + i + 1).join('.')),
  );
}
