/** Runs a language model on fixed tokens while it loads, to check the device and to find out how the graph batches. */
import { canBatch } from './batcher.ts';
import type { Decoder } from './decoder.ts';
import { UnsupportedModel, exportCommand } from './model.ts';
import type { Padding } from './transformer-graph.ts';

/** Feeds all but the last token as a prompt, and the last as a decoding step. Returns the centred logits after both. */
export async function tryLanguageModel(
  decoder: Decoder,
  ids: Int32Array,
  pieceTokens: number,
): Promise<Float32Array> {
  const { graph } = decoder;
  const hasCache = [...graph.cacheOutputs.values()].every((name) => graph.session.outputNames.includes(name));
  if (graph.cacheOutputs.size === 0 || !hasCache)
    throw new UnsupportedModel(
      'the graph has no KV cache (past_key_values inputs and present outputs); choose decoder_model_merged.onnx ' +
        `if there is one, or export the model with ${exportCommand('text-generation-with-past')}`,
      'MODEL_SIGNATURE',
    );
  const sequence = decoder.start(ids.length);
  try {
    let afterPrompt: Float32Array = new Float32Array();
    for (const piece of graph.splitPrompt(ids.subarray(0, -1), pieceTokens))
      [afterPrompt] = await decoder.append([{ sequence, ids: piece }]);
    const [afterStep] = await decoder.append([{ sequence, ids: ids.subarray(-1) }]);
    const logits = Float32Array.from([...centre(afterPrompt), ...centre(afterStep)]);
    if (logits.some(Number.isNaN)) throw new Error('the logits are not numbers');
    return logits;
  } finally {
    sequence.free();
  }
}

/** Returns the padding with which the graph decodes a batch correctly, or null if there is none. */
export async function findPadding(decoder: Decoder, tolerance: number): Promise<Padding | null> {
  for (const padding of ['left', 'right'] as const)
    if (await canBatch((inputs) => tryBatch(decoder, inputs, padding), tolerance)) return padding;
  return null;
}

/** Decodes the last token of each input twice, so that the second step reads the cache that a batch wrote. */
async function tryBatch(decoder: Decoder, inputs: Int32Array[], padding: Padding): Promise<Float32Array[]> {
  const steps = inputs.map((ids) => ({ sequence: decoder.start(ids.length + 1), ids: ids.subarray(-1) }));
  try {
    for (const [i, { sequence }] of steps.entries())
      await decoder.append([{ sequence, ids: inputs[i].subarray(0, -1) }]);
    await decoder.append(steps, padding);
    // Reversing the rows moves them to a new block, which checks where the graph put the new token.
    return (await decoder.append(steps.toReversed(), padding)).reverse().map(centre);
  } finally {
    for (const { sequence } of steps) sequence.free();
  }
}

/** Removes the logits' common offset, which would hide an error. */
function centre(logits: Float32Array): Float32Array {
  const used = logits.filter((logit) => !isMasked(logit));
  const mean = used.reduce((sum, logit) => sum + logit, 0) / used.length;
  return logits.map((logit) => (isMasked(logit) ? 0 : logit - mean));
}

/** Some models mask unused tokens with the lowest float, which would dominate a comparison. */
function isMasked(logit: number): boolean {
  return logit < -1e4;
}
