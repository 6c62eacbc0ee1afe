/** The Hugging Face layout of a model: which of a folder's or a repository's files belong in a version. */
import { existsSync } from 'node:fs';
import { posix } from 'node:path';
import { TOKENIZER_FILE } from './archive.ts';
import { ModelError } from './file-names.ts';
import { BUILDER_CONFIG } from './json-config.ts';

export interface Selection {
  /** The folder that holds the tokenizer: '' or a path that ends with a slash. The version's file names start below it. */
  readonly prefix: string;
  readonly graph: string;
  /** Tokenizer, configuration and licence files. */
  readonly companions: readonly string[];
}

/** The files in which sentence-transformers describes pooling, normalisation and the longest input. */
export const POOLING_FILES =
  /^(modules|sentence_bert_config|config_sentence_transformers|\d+_\w+\/config)\.json$/;
const CONFIGURATION_FILES =
  /^((tokenizer|tokenizer_config|special_tokens_map|config|generation_config|genai_config|chat_template)\.json|chat_template\.jinja)$/;
const LICENCE_FILES = /^(licen[cs]e|notice|use_policy)(\.(txt|md))?$/i;
export const MODEL_CARD = 'README.md';

const DEFAULT_GRAPHS = ['model.onnx', 'onnx/model.onnx'];
const MAX_LISTED_GRAPHS = 12;

/**
 * Chooses the graph and its companions among `names`, or throws a ModelError.
 *
 * @param origin the folder or the repository id, as messages and remedies should name it
 * @param variant the value of `--file`: a path, a file name, or a suffix such as `q4` for `onnx/model_q4.onnx`
 */
export function selectFiles(origin: string, names: readonly string[], variant?: string): Selection {
  const graph = chooseGraph(origin, names, variant);
  const parts = graph.split('/');
  const prefixes = parts.map((_, depth) => parts.slice(0, depth).map((part) => `${part}/`));
  const prefix = prefixes.map((one) => one.join('')).findLast((one) => hasConfiguration(names, one)) ?? '';
  const below = names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
  if (!below.includes(TOKENIZER_FILE))
    throw new ModelError(
      `${origin} has no ${TOKENIZER_FILE}. Copy it from the original model, or write it with Python's transformers:\n` +
        `  AutoTokenizer.from_pretrained(MODEL).save_pretrained(FOLDER)`,
    );
  if (!below.includes('config.json') && !below.includes(BUILDER_CONFIG))
    throw new ModelError(`${origin} has no config.json. Copy it from the original model.`);
  const patterns = [CONFIGURATION_FILES, POOLING_FILES, LICENCE_FILES];
  const companions = below.filter((name) => patterns.some((pattern) => pattern.test(name)));
  return { prefix, graph: graph.slice(prefix.length), companions };
}

/** A tokenizer in onnx/ does not count if the pooling files are only in the top folder. A builder's export is complete. */
function hasConfiguration(names: readonly string[], prefix: string): boolean {
  return (
    names.includes(prefix + TOKENIZER_FILE) &&
    (prefix === '' || names.includes(prefix + BUILDER_CONFIG) || !names.includes(TOKENIZER_FILE))
  );
}

function chooseGraph(origin: string, names: readonly string[], variant: string | undefined): string {
  const graphs = names.filter((name) => /\.onnx$/i.test(name)).sort();
  if (graphs.length === 0) throw new ModelError(describeMissingGraph(origin, names));
  const listed = graphs.slice(0, MAX_LISTED_GRAPHS).map((name) => `\n  ${name}`);
  if (graphs.length > MAX_LISTED_GRAPHS) listed.push(`\n  and ${graphs.length - MAX_LISTED_GRAPHS} more`);
  if (variant === undefined) {
    const graph = graphs.length === 1 ? graphs[0] : DEFAULT_GRAPHS.find((name) => graphs.includes(name));
    if (graph !== undefined) return graph;
    throw new ModelError(`${origin} has several graphs. Choose one with --file:${listed.join('')}`);
  }
  const wanted = posix.normalize(variant.replaceAll('\\', '/'));
  if (graphs.includes(wanted)) return wanted;
  const spellings = [wanted, `${wanted}.onnx`, `model_${wanted}.onnx`];
  const matches = graphs.filter((name) => spellings.some((one) => `/${name}`.endsWith(`/${one}`)));
  if (matches.length === 1) return matches[0]!;
  const problem = matches.length === 0 ? 'no graph' : 'several graphs';
  throw new ModelError(
    `${origin} has ${problem} named ${variant}. Choose one with --file:${listed.join('')}`,
  );
}

function describeMissingGraph(origin: string, names: readonly string[]): string {
  if (names.some((name) => /\.safetensors$|(^|\/)pytorch_model.*\.bin$/.test(name)))
    return `${origin} has PyTorch or safetensors weights, but no ONNX graph. ${exportRemedy(origin, names.includes('modules.json'))}`;
  if (names.some((name) => /\.gguf$/i.test(name))) return `${origin} has only GGUF weights. ${GGUF_REMEDY}`;
  return `${origin} has no .onnx file. A model needs an ONNX graph and ${TOKENIZER_FILE}.`;
}

export const GGUF_REMEDY =
  'Compute nodes run ONNX. Use an ONNX export of the model, or serve the GGUF file with llama-server and add it with watershed live --upstreams.';

export function exportRemedy(origin: string, isEmbedding: boolean): string {
  const model = /^[\w./@-]+$/.test(origin) ? origin : `'${origin.replaceAll("'", `'\\''`)}'`;
  const copyLength = existsSync(origin)
    ? `  cp ${model}/sentence_bert_config.json exported`
    : `  hf download ${model} \\\n    sentence_bert_config.json --local-dir exported`;
  // Without sentence-transformers, Optimum drops the pooling. Installing it afterwards breaks Optimum.
  const embedding = [
    `  pip install 'optimum-onnx[onnxruntime]' sentence-transformers`,
    '  optimum-cli export onnx --library-name sentence_transformers \\',
    `    --task feature-extraction --model ${model} exported`,
    copyLength,
  ];
  const generation = [
    `  pip install 'optimum-onnx[onnxruntime]'`,
    '  optimum-cli export onnx --task text-generation-with-past \\',
    `    --model ${model} exported`,
    'An embedding model needs other commands; see docs/guides/models.md.',
  ];
  return [
    'Export it with Optimum, then use the folder "exported":',
    ...(isEmbedding ? embedding : generation),
  ].join('\n');
}
