/** Runs a single ONNX file whose input is a text's hashed n-grams, such as the built-in model of embedding-model.ts. */
import { Tensor, type InferenceSession } from 'onnxruntime-node';
import { UnsupportedModel, type LoadedModel } from '../inference/model.ts';
import { checkBudget, readEmbeddingInputs } from '../inference/sentence-encoder.ts';
import { openSession, type SessionSettings } from '../inference/session.ts';
import { FEATURE_COUNT, INPUT_NAME, hashGramList, hashNgrams, listNgrams } from './embedding-model.ts';

export async function loadNgramModel(
  source: string | Uint8Array,
  settings: SessionSettings,
): Promise<LoadedModel> {
  // Test with real text, because every model maps the empty text to zeros, even on a faulty GPU.
  const features = hashNgrams(
    settings.provider === 'cpu' ? '' : 'Where does the water go when the river is full?',
  );
  let width = 0;
  const trial = async (session: InferenceSession): Promise<Float32Array> => {
    checkSignature(session);
    const vector = await embed(session, features);
    width = vector.length;
    return vector;
  };
  const { session, notes } = await openSession(source, settings, [trial]);
  return {
    description: {
      task: 'embedding',
      contextTokens: Infinity,
      hasChatTemplate: false,
      pooling: 'graph',
      notes,
    },
    async *run({ task, budgetTokens }) {
      const texts = readEmbeddingInputs(task, width);
      // Each 3-gram counts as a token, so a text has one token per code point.
      const inputs = texts.map(listNgrams);
      checkBudget(
        inputs.reduce((sum, grams) => sum + grams.length, 0),
        budgetTokens,
      );
      for (const [index, grams] of inputs.entries()) {
        const vector = await embed(session, hashGramList(grams, FEATURE_COUNT));
        const progress = { promptTokens: grams.length, generatedTokens: 0, vectors: [vector] };
        yield index === inputs.length - 1 ? { ...progress, finishReason: 'stop' } : progress;
      }
    },
    release: () => session.release(),
  };
}

async function embed(session: InferenceSession, features: Float32Array): Promise<Float32Array> {
  const [name] = session.outputNames;
  const feeds = { [INPUT_NAME]: new Tensor('float32', features, [1, FEATURE_COUNT]) };
  const vector = (await session.run(feeds, [name]))[name].data as Float32Array;
  if (!vector.every(Number.isFinite))
    throw new Error('the model produced values that are not finite numbers');
  return vector;
}

function checkSignature({ inputMetadata, outputMetadata }: InferenceSession): void {
  const input = inputMetadata.at(0);
  const output = outputMetadata.at(0);
  const isExpected =
    inputMetadata.length === 1 &&
    input?.isTensor === true &&
    input.name === INPUT_NAME &&
    input.type === 'float32' &&
    input.shape.length === 2 &&
    (typeof input.shape[0] === 'string' || input.shape[0] === 1) &&
    input.shape[1] === FEATURE_COUNT &&
    output?.isTensor === true &&
    output.type === 'float32';
  if (isExpected) return;
  const isTransformer = inputMetadata.some(({ name }) => name === 'input_ids');
  throw new UnsupportedModel(
    isTransformer
      ? 'a transformer needs its tokenizer and configuration; give the folder that contains them, not the .onnx file'
      : `expected one input ${INPUT_NAME}: float32 [N, ${FEATURE_COUNT}], where N is free or 1, and a first output of ` +
          `type float32; found inputs ${describeValues(inputMetadata)}; outputs ${describeValues(outputMetadata)}`,
    'MODEL_SIGNATURE',
  );
}

function describeValues(values: InferenceSession['inputMetadata']): string {
  if (values.length === 0) return 'none';
  return values
    .map((value) =>
      value.isTensor
        ? `${value.name}: ${value.type} [${value.shape.map((size) => (size === '' ? '?' : size)).join(', ')}]`
        : `${value.name}: no tensor`,
    )
    .join(', ');
}
