/** Loads a model folder in the hub's layout, or refuses it with the cause and the remedy. */
import { basename, dirname, join, resolve } from 'node:path';
import type { InferenceSession } from 'onnxruntime-node';
import { scanGraph, type GraphParts } from '../models/onnx-scan.ts';
import { canBatch, trialIds } from './batcher.ts';
import { findPadding, tryLanguageModel } from './decoder-trials.ts';
import { BlockDecoder } from './block-decoder.ts';
import { LaneDecoder } from './lane-decoder.ts';
import { addLanes, hasRowInputs } from './lane-graph.ts';
import { readEmbeddingConfig, type EmbeddingConfig } from './embedding-config.ts';
import { IsolatedTokenizer, type TokenizerLimits } from './isolated-tokenizer.ts';
import { LanguageModel, PIECE_TOKENS } from './language-model.ts';
import { BUILDER_CONFIG, type Config } from '../models/json-config.ts';
import { findGraph, findPositions, isFile, readBuilderConfig, readModelConfig } from './model-folder.ts';
import { UnsupportedModel, describeError, exportCommand, type LoadedModel } from './model.ts';
import { POOLED_OUTPUT, SentenceEncoder, embed, readShorterWidths } from './sentence-encoder.ts';
import { PROFILE_NAMES, RuntimeRefusal, TOLERANCE, openSession, type SessionSettings } from './session.ts';
import { GraphFailure, TransformerGraph } from './transformer-graph.ts';

export interface FolderSettings extends SessionSettings {
  readonly tokenizerLimits: TokenizerLimits;
  readonly promptCacheBytes: number;
}

/** The GPU trial is longer than one prefill chunk, because some kernels are wrong only for long inputs. */
const TRIAL_TOKENS = { cpu: 4, gpu: 100 };
const CACHE_OUTPUT = /^present\.\d+\.(?:key|value)$/;
const SUPPORTED = 'choose a sentence-embedding model or a decoder-only language model';
const ROW_INPUTS_NOTE =
  "Every step copies the KV cache, because the graph's attention takes position_ids or attention_bias. " +
  "Long contexts are faster with an export from onnxruntime-genai's builder.";

/** A model's files, with its graph as a path or as the bytes from `addLanes`. */
interface Source {
  readonly folder: string;
  readonly config: Config;
  readonly graph: string | Uint8Array;
  /** The relative error that a batch may add. */
  readonly tolerance: number;
  readonly notes: readonly string[];
}

export async function loadFolder(
  folder: string,
  graphName: string | undefined,
  settings: FolderSettings,
): Promise<LoadedModel> {
  const path = findGraph(folder, graphName);
  const config = readModelConfig(folder);
  if (config['is_encoder_decoder'] === true)
    throw new UnsupportedModel(`encoder-decoder models such as T5 and BART are not supported; ${SUPPORTED}`);
  const parts: GraphParts = { inputs: [], nodes: [] };
  const { outputs } = await scanGraph(path, basename(path), parts);
  const deviceOutputs = outputs.includes('logits') ? outputs.filter((name) => CACHE_OUTPUT.test(name)) : [];
  // MatMulNBits may round its input to 8 bits, which turns a change in the last digit into a few percent.
  const tolerance =
    TOLERANCE[parts.nodes.some(({ operator }) => operator === 'MatMulNBits') ? 'reduced' : 'full'];
  const source = {
    folder,
    config: { ...config, ...findRotarySwitch(parts) },
    graph: path,
    tolerance,
    notes: [] as string[],
  };
  if (settings.provider !== 'webgpu' && parts.nodes.some(hasRowInputs)) source.notes.push(ROW_INPUTS_NOTE);
  try {
    // WebGPU keeps the cache on the device instead.
    const graph = settings.provider === 'webgpu' ? null : await addLanes(path, parts);
    if (graph !== null)
      return await loadSource({ ...source, graph }, { ...settings, dataFolder: resolve(dirname(path)) });
  } catch (error) {
    // The unchanged graph cannot run a windowed cache, so its error would hide this one.
    if (hasWindowedCache(parts)) throw addRemedy(error, folder, settings, parts);
    source.notes.push(
      `Every step copies the KV cache, because the rewritten graph failed: ${describeError(error)}`,
    );
  }
  return loadSource(source, { ...settings, deviceOutputs }).catch((error: unknown) => {
    throw addRemedy(error, folder, settings, parts);
  });
}

/** The builder's LongRoPE graph switches frequencies at some length, which would invalidate the cached keys. */
function findRotarySwitch({ nodes }: GraphParts): Config {
  const node = nodes.find(
    ({ operator, outputs }) => operator === 'Greater' && /rotemb_caches|rope_caches/.test(outputs[0]),
  );
  // The builder names a constant after its value.
  const length = Number(node?.inputs.at(1)?.split('/').at(-1));
  return length > 0 ? { max_position_embeddings: length } : {};
}

function hasWindowedCache({ nodes }: GraphParts): boolean {
  return nodes.some(({ settings }) => settings.some(({ name }) => name === 'sliding_window_cache'));
}

/** Adds the export command that works to onnxruntime's error for a builder's graph. */
function addRemedy(
  error: unknown,
  folder: string,
  { provider }: SessionSettings,
  parts: GraphParts,
): unknown {
  if (!(error instanceof RuntimeRefusal) || !isFile(join(folder, BUILDER_CONFIG))) return error;
  const { provider: builtFor = 'cpu' } = readBuilderConfig(folder);
  const command =
    `python -m onnxruntime_genai.models.builder -m OWNER/NAME -o FOLDER \\\n` +
    `    -p int4 -e ${provider} --extra_options hf_token=false` +
    (hasWindowedCache(parts) ? ' windowed_kv_cache=false' : '');
  const isForOther = builtFor !== provider && Object.hasOwn(PROFILE_NAMES, builtFor);
  const other = isForOther ? `It was exported for ${builtFor}. Use that provider, or export` : 'Export';
  return new UnsupportedModel(
    `${error.message}\n${other} the model again:\n  ${command}`,
    isForOther ? 'MODEL_PROVIDER' : 'MODEL_REFUSED',
  );
}

async function loadSource(source: Source, settings: FolderSettings): Promise<LoadedModel> {
  const { folder, config, tolerance } = source;
  const Decoder = typeof source.graph === 'string' ? BlockDecoder : LaneDecoder;
  const tokenizer = new IsolatedTokenizer(folder, settings.tokenizerLimits);

  const idsFor = (contextTokens: number): Int32Array =>
    trialIds(Math.min(TRIAL_TOKENS[settings.provider === 'cpu' ? 'cpu' : 'gpu'], contextTokens));
  let embedding = null as { config: EmbeddingConfig; width: number } | null;
  const trial = async (session: InferenceSession, pieceTokens: number): Promise<Float32Array> => {
    const graph = new TransformerGraph(session, config);
    if (generatesText(session, config))
      return tryLanguageModel(new Decoder(graph), idsFor(findPositions(config) ?? Infinity), pieceTokens);
    const read = readEmbeddingConfig(folder, config, session.outputNames.includes(POOLED_OUTPUT));
    const ids = idsFor(read.contextTokens);
    // An encoder cannot read one token at a time, so its cross-check is a batch.
    const [vector] = await embed(graph, pieceTokens === 1 ? [ids, ids] : [ids], read);
    embedding = { config: read, width: vector.length };
    return vector;
  };
  const { session, notes, passedTrial } = await openSession(
    source.graph,
    settings,
    PIECE_TOKENS.map((pieceTokens) => (session) => trial(session, pieceTokens).catch(revealCause)),
    (session) => trial(session, 1).catch(revealCause),
  );
  notes.push(...source.notes);
  try {
    const graph = new TransformerGraph(session, config);
    const vocabulary = await tokenizer.start(embedding === null);
    if (embedding !== null) {
      const parts = { ...embedding, graph, tokenizer, notes };
      const isBatched = await canBatch((inputs) => embed(graph, inputs, parts.config));
      return new SentenceEncoder({ ...parts, isBatched, shorterWidths: readShorterWidths(config) });
    }
    const decoder = new Decoder(graph);
    const padding = await findPadding(decoder, tolerance);
    const parts = { folder, config, decoder, tokenizer, vocabulary, notes, padding };
    return new LanguageModel({ ...settings, ...parts, pieceTokens: PIECE_TOKENS[passedTrial] });
  } catch (error) {
    tokenizer.close();
    await session.release();
    throw error;
  }
}

function revealCause(error: unknown): never {
  throw error instanceof GraphFailure ? error.cause : error;
}

/** Tells language models from encoders, and refuses graphs that end in any other head. */
function generatesText({ outputNames }: InferenceSession, config: Config): boolean {
  if (!outputNames.some((name) => name.endsWith('logits'))) return false;
  const architecture = String([config['architectures']].flat()[0]);
  const head = /For(\w*Classification|QuestionAnswering|MaskedLM|MultipleChoice|PreTraining)$/.exec(
    architecture,
  );
  if (head === null && outputNames.includes('logits')) return true;
  throw new UnsupportedModel(
    `the graph ends in a ${head?.[1] ?? 'task-specific'} head, and classifiers are not supported; ${SUPPORTED}, ` +
      `or export this one without its head by ${exportCommand('feature-extraction')}`,
    'MODEL_SIGNATURE',
  );
}
