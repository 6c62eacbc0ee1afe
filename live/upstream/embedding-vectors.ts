/** Reads and checks the vectors in an upstream server's embeddings response. */
import { isCount } from './completion-stream.ts';
import { isObject } from './config.ts';
import { malformed } from './errors.ts';

/** Returns the vectors in the order of the inputs. A server may ignore `encoding_format` and send numbers. */
export function vectorsOf(data: unknown, count: number): Float32Array[] {
  if (!Array.isArray(data) || data.length !== count) throw malformed('expected one embedding for each input');
  const vectors = new Array<Float32Array>(count);
  data.forEach((item: unknown, position) => {
    const { index = position, embedding } = isObject(item) ? item : {};
    if (!isCount(index) || index >= count || index in vectors)
      throw malformed('an embedding has a wrong index');
    vectors[index] = vectorOf(embedding);
  });
  if (vectors.some(({ length }) => length !== vectors[0]!.length))
    throw malformed('the embeddings differ in length');
  return vectors;
}

function vectorOf(embedding: unknown): Float32Array {
  let vector = new Float32Array(0);
  if (typeof embedding === 'string') {
    const bytes = new Uint8Array(Buffer.from(embedding, 'base64'));
    if (bytes.length % 4 === 0) vector = new Float32Array(bytes.buffer);
  } else if (Array.isArray(embedding) && embedding.every((value) => typeof value === 'number')) {
    vector = Float32Array.from(embedding);
  }
  if (vector.length === 0 || !vector.every(Number.isFinite))
    throw malformed('an embedding is not a vector of numbers');
  return vector;
}
