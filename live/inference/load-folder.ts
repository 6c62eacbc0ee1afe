/** Loads a model folder in the hub's layout, or refuses it with the cause and the remedy. */
import { basename } from 'node:path';
import type { InferenceSession } from 'onnxruntime-node';
import { scanGraph } from '../models/onnx-scan.ts';
import { canBatch, trialIds } from './batcher.ts';
import { findPadding, tryLanguageModel } from './decoder-trials.ts';
import { Decoder } from './decoder.ts';
import { readEmbeddingConfig, type EmbeddingConfig } from './embedding-config.ts';
import { IsolatedTokenizer, type TokenizerLimits } from './isolated-tokenizer.ts';
import { LanguageModel, PIECE_TOKENS } from './language-model.ts';
import type { Config } from '../models/json-config.ts';
import { findGraph, findPositions, readModelConfig } from './model-folder.ts';
import { UnsupportedModel, exportCommand, type LoadedModel } from './model.ts';
import { POOLED_OUTPUT, SentenceEncoder, embed, readShorterWidths } from './sentence-encoder.ts';
import { openSession, type SessionSettings } from './session.ts';
import { GraphFailure, TransformerGraph } from './transformer-graph.ts';

export interface FolderSettings extends SessionSettings {
  readonly tokenizerLimits: TokenizerLimits;
  readonly promptCacheBytes: number;
}

/** The GPU trial is longer than one prefill chunk, because some kernels are wrong only for long inputs. */
const TRIAL_TOKENS = { cpu: 4, gpu: 100 };
const CACHE_OUTPUT = /^present\.\d+\.(?:key|value)$/;
const SUPPORTED = 'choose a sentence-embedding model or a decoder-only language model';

export async function loadFolder(
  folder: string,
  graphName: string | undefined,
  settings: FolderSettings,
): Promise<LoadedModel> {
  const path = findGraph(folder, graphName);
  const config = readModelConfig(folder);
  if (config['is_encoder_decoder'] === true)
    throw new UnsupportedModel(`encoder-decoder models such as T5 and BART are not supported; ${SUPPORTED}`);
  const tokenizer = new IsolatedTokenizer(folder, settings.tokenizerLimits);

  const idsFor = (contextTokens: number): Int32Array =>
    trialIds(Math.min(TRIAL_TOKENS[settings.provider === 'cpu' ? 'cpu' : 'gpu'], contextTokens));
  const { outputs } =
    settings.provider === 'webgpu' ? await scanGraph(path, basename(path)) : { outputs: [] as string[] };
  const deviceOutputs = outputs.includes('logits') ? outputs.filter((name) => CACHE_OUTPUT.test(name)) : [];
  let embedding = null as { config: EmbeddingConfig; width: number } | null;
  const trial = async (session: InferenceSession, pieceTokens: number): Promise<Float32Array> => {
    const graph = new TransformerGraph(session, config);
    if (generatesText(session, config))
      return tryLanguageModel(new Decoder(graph), idsFor(findPositions(config) ?? Infinity), pieceTokens);
    const read = readEmbeddingConfig(folder, config, session.outputNames.includes(POOLED_OUTPUT));
    const [vector] = await embed(graph, [idsFor(read.contextTokens)], read);
    embedding = { config: read, width: vector.length };
    return vector;
  };
  const { session, notes, passedTrial } = await openSession(
    path,
    { ...settings, deviceOutputs },
    PIECE_TOKENS.map((pieceTokens) => (session) => trial(session, pieceTokens).catch(revealCause)),
  );
  try {
    const graph = new TransformerGraph(session, config);
    const vocabulary = await tokenizer.start(embedding === null);
    if (embedding !== null) {
      const parts = { ...embedding, graph, tokenizer, notes };
      const isBatched = await canBatch((inputs) => embed(graph, inputs, parts.config));
      return new SentenceEncoder({ ...parts, isBatched, shorterWidths: readShorterWidths(config) });
    }
    const decoder = new Decoder(graph);
    const parts = {
      folder,
      config,
      decoder,
      tokenizer,
      vocabulary,
      notes,
      padding: await findPadding(decoder),
    };
    const { promptCacheBytes } = settings;
    return new LanguageModel({ ...parts, pieceTokens: PIECE_TOKENS[passedTrial], promptCacheBytes });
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
