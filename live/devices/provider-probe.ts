import { env, listSupportedBackends } from 'onnxruntime-node';
import { diagnoseCuda } from '../inference/cuda-diagnosis.ts';
import { describeError } from '../inference/model.ts';
import { PROFILE_NAMES, type SessionSettings } from '../inference/session.ts';
import { encodeModel } from '../models/onnx-writer.ts';
import { FEATURE_COUNT, INPUT_NAME } from './embedding-model.ts';
import { loadNgramModel } from './ngram-runner.ts';

// Errors are thrown, so onnxruntime need not print them too.
env.logLevel = 'fatal';

/** Runs a graph that every provider supports, to tell an absent provider from an unsupported model. Returns the problem. */
export async function probeProvider(settings: SessionSettings): Promise<string | null> {
  const { provider } = settings;
  if (!Object.hasOwn(PROFILE_NAMES, provider))
    return `provider '${provider}' is unknown; known are ${Object.keys(PROFILE_NAMES).join(', ')}`;
  if (settings.device !== undefined && provider !== 'cuda')
    return 'only the cuda provider can choose a device; see docs/reference/accelerators.md';
  const shape = ['batch', FEATURE_COUNT];
  const graph = encodeModel({
    name: 'probe',
    description: 'The smallest graph with the expected signature.',
    inputs: [{ name: INPUT_NAME, shape }],
    outputs: [{ name: 'output', shape }],
    initializers: [],
    nodes: [{ name: 'squash', operator: 'Tanh', inputs: [INPUT_NAME], outputs: ['output'] }],
  });
  try {
    await (await loadNgramModel(graph, settings)).release();
    return null;
  } catch (error) {
    const unavailable = `provider '${provider}' is not available on this machine`;
    if (provider === 'cuda') return `${unavailable}: ${diagnoseCuda()}. (${describeError(error)})`;
    const bundled = listSupportedBackends().flatMap(({ name, bundled }) => (bundled ? name : []));
    return (
      `${unavailable}: ${describeError(error)} ` +
      `(onnxruntime-node for ${process.platform} ${process.arch} includes ${bundled.join(', ')})`
    );
  }
}
