/** The answer format of `/embeddings`. */
import type { EmbeddingRequest } from './openai-requests.ts';

const SLICE_CHARACTERS = 256 * 1024;

/** Yields the JSON in slices, because it is up to five times the size of the vectors. */
export function* encodeEmbeddings(
  { model, isBase64 }: EmbeddingRequest,
  vectors: readonly Float32Array[],
  tokens: number,
): Generator<string> {
  let text = '{"object":"list","data":[';
  for (const [index, vector] of vectors.entries()) {
    const embedding = isBase64
      ? Buffer.from(vector.buffer, vector.byteOffset, vector.byteLength).toString('base64')
      : [...vector];
    text += (index === 0 ? '' : ',') + JSON.stringify({ object: 'embedding', index, embedding });
    if (text.length < SLICE_CHARACTERS) continue;
    yield text;
    text = '';
  }
  const usage = { prompt_tokens: tokens, total_tokens: tokens };
  yield `${text}],"model":${JSON.stringify(model)},"usage":${JSON.stringify(usage)}}`;
}
