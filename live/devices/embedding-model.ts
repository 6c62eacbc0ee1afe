/**
 * The built-in embedding model: hashed character 3-grams and a fixed random projection, generated as an ONNX graph (two
 * matrix products, a tanh and a norm). Near-duplicate texts get similar vectors. The model is untrained and knows
 * nothing about meaning, so paraphrases are not close. Feature extraction runs here, outside the graph.
 */
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { encodeModel, type ModelGraph } from '../models/onnx-writer.ts';
/** Length of a feature vector, i.e. the number of n-gram hash buckets. */
export const FEATURE_COUNT = 512;
export const EMBEDDING_LENGTH = 64;
/** The model's one input, float32 [batch, FEATURE_COUNT], and one output, float32 [batch, EMBEDDING_LENGTH]. */
export const INPUT_NAME = 'features';
const OUTPUT_NAME = 'embedding';

const HIDDEN_COUNT = 256;
const GRAM_LENGTH = 3;
const START_MARK = '\u0002';
const END_MARK = '\u0003';
const UTF8 = new TextEncoder();
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const WEIGHT_SEED = 0x57a7e25d;
const FIRST_LAYER = 1;
const SECOND_LAYER = 2;
/** Avoids 0 / 0 for the empty text. It is too small to affect any other vector. */
const NORM_EPSILON = 1e-12;

export interface WrittenModel {
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** Returns one 3-gram per code point, after lower-casing, NFC normalisation and adding start and end marks. */
export function listNgrams(text: string): string[] {
  const folded = text.toLowerCase().normalize('NFC');
  const points = [START_MARK, ...folded, END_MARK];
  const grams: string[] = [];
  for (let i = 0; i + GRAM_LENGTH <= points.length; i++) {
    grams.push(points.slice(i, i + GRAM_LENGTH).join(''));
  }
  return grams;
}

/** Counts a text's 3-grams by hash bucket, and scales the counts to unit length. The empty text gives zeros. */
export function hashNgrams(text: string, buckets: number = FEATURE_COUNT): Float32Array {
  return hashGramList(listNgrams(text), buckets);
}

/** `hashNgrams` for 3-grams that are already listed. */
export function hashGramList(grams: readonly string[], buckets: number): Float32Array {
  if (!Number.isSafeInteger(buckets) || buckets < 1) {
    throw new RangeError(`buckets is an integer of 1 or more, found ${buckets}`);
  }
  const counts = new Float64Array(buckets);
  for (const gram of grams) counts[hashFnv1a32(gram) % buckets]! += 1;
  let squares = 0;
  for (const count of counts) squares += count * count;
  const length = Math.sqrt(squares);
  return length === 0 ? new Float32Array(buckets) : Float32Array.from(counts, (count) => count / length);
}

/** FNV-1a, 32 bits, over the UTF-8 bytes of a text. */
export function hashFnv1a32(text: string): number {
  let hash = FNV_OFFSET;
  for (const byte of UTF8.encode(text)) hash = Math.imul(hash ^ byte, FNV_PRIME);
  return hash >>> 0;
}

/** Writes the model to `path`. A seed gives the same bytes on every machine, and affects only the weights. */
export async function writeEmbeddingModel(path: string, seed = WEIGHT_SEED): Promise<WrittenModel> {
  const bytes = encodeModel(createEmbeddingGraph(seed));
  // Skip an identical file, so that this also works on a full disk.
  const known = await readFile(path).catch(() => null);
  if (known === null || !known.equals(bytes)) await writeFile(path, bytes);
  return { sha256: createHash('sha256').update(bytes).digest('hex'), sizeBytes: bytes.length };
}

/** Reference implementation in double precision, which the ONNX model must match up to float32 rounding. */
export function embedReference(features: Float32Array, seed = WEIGHT_SEED): Float64Array {
  if (features.length !== FEATURE_COUNT) {
    throw new RangeError(`features has ${FEATURE_COUNT} entries, found ${features.length}`);
  }
  const hidden = new Float64Array(HIDDEN_COUNT);
  for (let column = 0; column < HIDDEN_COUNT; column++) {
    let sum = 0;
    for (let row = 0; row < FEATURE_COUNT; row++) {
      sum += features[row]! * drawWeight(seed, FIRST_LAYER, row * HIDDEN_COUNT + column);
    }
    hidden[column] = Math.tanh(sum);
  }
  const embedding = new Float64Array(EMBEDDING_LENGTH);
  let squares = 0;
  for (let column = 0; column < EMBEDDING_LENGTH; column++) {
    let sum = 0;
    for (let row = 0; row < HIDDEN_COUNT; row++) {
      sum += hidden[row]! * drawWeight(seed, SECOND_LAYER, row * EMBEDDING_LENGTH + column);
    }
    embedding[column] = sum;
    squares += sum * sum;
  }
  const scale = 1 / (Math.sqrt(squares) + NORM_EPSILON);
  return embedding.map((value) => value * scale);
}

/** No layer has a bias, so the empty text maps to the zero vector. */
function createEmbeddingGraph(seed: number): ModelGraph {
  return {
    name: 'hashed-ngram-embedding',
    description:
      'Text embedding by hashed character 3-grams and a fixed random projection; not a trained language model.',
    inputs: [{ name: INPUT_NAME, shape: ['batch', FEATURE_COUNT] }],
    outputs: [{ name: OUTPUT_NAME, shape: ['batch', EMBEDDING_LENGTH] }],
    initializers: [
      {
        name: 'firstWeights',
        shape: [FEATURE_COUNT, HIDDEN_COUNT],
        data: drawWeights(seed, FIRST_LAYER, FEATURE_COUNT * HIDDEN_COUNT),
      },
      {
        name: 'secondWeights',
        shape: [HIDDEN_COUNT, EMBEDDING_LENGTH],
        data: drawWeights(seed, SECOND_LAYER, HIDDEN_COUNT * EMBEDDING_LENGTH),
      },
      { name: 'epsilon', shape: [], data: Float32Array.of(NORM_EPSILON) },
    ],
    nodes: [
      { name: 'first', operator: 'MatMul', inputs: [INPUT_NAME, 'firstWeights'], outputs: ['sums'] },
      { name: 'squash', operator: 'Tanh', inputs: ['sums'], outputs: ['hidden'] },
      { name: 'second', operator: 'Gemm', inputs: ['hidden', 'secondWeights'], outputs: ['direction'] },
      {
        name: 'measure',
        operator: 'ReduceL2',
        inputs: ['direction'],
        outputs: ['length'],
        attributes: { axes: { type: 'ints', value: [1] }, keepdims: { type: 'int', value: 1 } },
      },
      { name: 'guard', operator: 'Add', inputs: ['length', 'epsilon'], outputs: ['divisor'] },
      { name: 'normalise', operator: 'Div', inputs: ['direction', 'divisor'], outputs: [OUTPUT_NAME] },
    ],
  };
}

function drawWeights(seed: number, layer: number, count: number): Float32Array {
  const weights = new Float32Array(count);
  for (let index = 0; index < count; index++) weights[index] = drawWeight(seed, layer, index);
  return weights;
}

/** Returns a uniform 16-bit weight in [−2, 2), which is exact in float32. In this range, tanh rarely saturates. */
function drawWeight(seed: number, layer: number, index: number): number {
  return (mixBits(mixBits(seed ^ layer) ^ index) >>> 16) / 0x4000 - 2;
}

/** The 32-bit finaliser of MurmurHash3. */
function mixBits(value: number): number {
  let bits = value;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
