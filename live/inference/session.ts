/** Creates onnxruntime sessions, and proves from a profile that a GPU runs a graph's heavy operators. */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InferenceSession, Tensor } from 'onnxruntime-node';
import { UnsupportedModel, describeError, type ComputeOptions, type Provider } from './model.ts';

// onnxruntime stores fp16 tensors in a Float16Array if that exists (Node 24), but its native binding reads only
// Uint16Array. It chooses the type once, when it creates its first tensor, so the global is hidden for that moment.
const float16 = Object.getOwnPropertyDescriptor(globalThis, 'Float16Array');
if (float16 !== undefined) {
  Reflect.deleteProperty(globalThis, 'Float16Array');
  new Tensor('float32', []).dispose();
  Object.defineProperty(globalThis, 'Float16Array', float16);
}

export interface SessionSettings extends ComputeOptions {
  readonly provider: Provider;
  readonly cpuThreads: number;
  /** The folder of the external data, for a graph that is given as bytes. */
  readonly dataFolder?: string;
  /** The outputs that stay on the device. onnxruntime-node supports this only for `webgpu`. */
  readonly deviceOutputs?: readonly string[];
}

/** The name of each provider in onnxruntime's profile. */
export const PROFILE_NAMES: Readonly<Record<Provider, string>> = {
  cpu: 'CPUExecutionProvider',
  webgpu: 'WebGpuExecutionProvider',
  cuda: 'CUDAExecutionProvider',
};

/** Matches the fused and quantised variants too, such as `MatMulInteger`, `QLinearConv` and `GroupQueryAttention`. */
const HEAVY_OPERATOR = /MatMul|Gemm|Conv|Attention|Einsum|MoE|LSTM|GRU|RNN/;
const QUANTISED_OPERATOR = /Integer|NBits|Bnb4|Quantize|^Q[A-Z]/;
/** Maximum relative error between two ways of computing an output. It allows for TF32, fp16 and quantised rounding. */
export const TOLERANCE = { full: 0.01, reduced: 0.1 };

/** Runs a model on a fixed input and returns its output. */
export type Trial = (session: InferenceSession) => Promise<Float32Array>;

/** onnxruntime cannot load or run a graph on a provider. Another provider might. */
export class RuntimeRefusal extends UnsupportedModel {}

export interface OpenSession {
  readonly session: InferenceSession;
  readonly notes: string[];
  /** The index of the first trial whose output agrees with the reference. */
  readonly passedTrial: number;
}

/**
 * Loads a graph and runs the first trial. onnxruntime moves unsupported operators to the CPU without saying so. It
 * decides that when the session is created, so the profile of the trial holds for all later runs.
 *
 * @param trials alternative ways of computing one output. On a GPU, one of them must agree with the CPU.
 * @param crossCheck computes that output with other input shapes. It is the reference if the CPU cannot run the graph.
 */
export async function openSession(
  source: string | Uint8Array,
  settings: SessionSettings,
  trials: readonly Trial[],
  crossCheck?: Trial,
): Promise<OpenSession> {
  const { provider } = settings;
  const profile = provider === 'cpu' ? null : await mkdtemp(join(tmpdir(), 'watershed-profile-'));
  let session: InferenceSession | undefined;
  try {
    session = await createSession(source, settings, profile);
    let output: Float32Array;
    try {
      output = await trials[0](session);
    } finally {
      if (profile !== null) session.endProfiling();
    }
    if (profile === null) return { session, notes: [], passedTrial: 0 };

    const operators = await readProfile(profile);
    const notes = checkPlacement(operators, provider);
    const isReduced = operators.some(({ type, isHalf }) => isHalf || QUANTISED_OPERATOR.test(type));
    let reference = "the CPU's";
    let expected: Float32Array;
    try {
      const cpu = await createSession(source, { ...settings, provider: 'cpu' }, null);
      expected = await trials[0](cpu).finally(() => cpu.release());
    } catch (error) {
      if (crossCheck === undefined) throw error;
      expected = await crossCheck(session);
      reference = 'its output for the same tokens in another shape';
      notes.push(`The CPU cannot run this graph, so the GPU was checked only against ${reference}.`);
    }
    for (let index = 0; ; output = await trials[index](session)) {
      const error = relativeError(output, expected);
      if (error <= (isReduced ? TOLERANCE.reduced : TOLERANCE.full))
        return { session, notes, passedTrial: index };
      if (++index === trials.length)
        throw new UnsupportedModel(
          `its output on provider '${provider}' differs from ${reference} by ${(error * 100).toFixed(1)}%; ` +
            'use another export of the model, or the cpu provider',
        );
    }
  } catch (error) {
    await session?.release();
    if (error instanceof UnsupportedModel) throw error;
    throw new RuntimeRefusal(`the trial run failed: ${describeError(error)}`);
  } finally {
    if (profile !== null) await rm(profile, { recursive: true, force: true });
  }
}

async function createSession(
  source: string | Uint8Array,
  { provider, device = 0, cpuThreads, dataFolder, deviceOutputs = [] }: SessionSettings,
  profileFolder: string | null,
): Promise<InferenceSession> {
  const options: InferenceSession.SessionOptions = {
    executionProviders: [provider === 'cuda' ? { name: provider, deviceId: device } : provider],
    intraOpNumThreads: cpuThreads,
    interOpNumThreads: 1,
    // Errors are thrown. onnxruntime's own log would repeat them, with token ids of the request.
    logSeverityLevel: 4,
    ...(profileFolder === null
      ? {}
      : { enableProfiling: true, profileFilePrefix: join(profileFolder, 'trial') }),
  };
  if (dataFolder !== undefined) {
    options.extra = { session: { model_external_initializers_file_folder_path: dataFolder } };
    // onnxruntime would keep a memory plan for every combination of input shapes.
    options.enableMemPattern = false;
  }
  if (provider === 'webgpu' && deviceOutputs.length > 0)
    options.preferredOutputLocation = Object.fromEntries(deviceOutputs.map((name) => [name, 'gpu-buffer']));
  try {
    return typeof source === 'string'
      ? await InferenceSession.create(source, options)
      : await InferenceSession.create(source, options);
  } catch (error) {
    throw new RuntimeRefusal(`onnxruntime cannot load it on provider '${provider}': ${describeError(error)}`);
  }
}

interface ProfiledOperator {
  readonly type: string;
  readonly provider: string;
  readonly isHalf: boolean;
}

async function readProfile(folder: string): Promise<ProfiledOperator[]> {
  const operators = new Map<string, ProfiledOperator>();
  for (const file of await readdir(folder)) {
    const events = JSON.parse(await readFile(join(folder, file), 'utf8')) as readonly {
      name: string;
      cat?: string;
      args?: { provider?: string; op_name?: string; output_type_shape?: object[] };
    }[];
    for (const { name, cat, args } of events) {
      if (cat !== 'Node' || args?.provider === undefined) continue;
      const isHalf = args.output_type_shape?.some((output) => 'float16' in output) ?? false;
      operators.set(name, { type: args.op_name ?? '', provider: args.provider, isHalf });
    }
  }
  return [...operators.values()].filter(({ type }) => !type.startsWith('Memcpy'));
}

/** Returns a note on the operators that run on the CPU. */
export function checkPlacement(operators: readonly ProfiledOperator[], provider: Provider): string[] {
  const onCpu = operators.filter((operator) => operator.provider !== PROFILE_NAMES[provider]);
  const heavy = onCpu.filter(({ type }) => HEAVY_OPERATOR.test(type));
  if (heavy.length > 0 || onCpu.length === operators.length)
    throw new UnsupportedModel(
      `provider '${provider}' would leave its main work to the CPU (${countTypes(heavy.length > 0 ? heavy : onCpu)}); ` +
        `use ${adviseExport(heavy, provider)}, or the cpu provider`,
    );
  if (onCpu.length === 0) return [];
  return [`${onCpu.length} of ${operators.length} operators run on the CPU: ${countTypes(onCpu)}.`];
}

function adviseExport(onCpu: readonly ProfiledOperator[], provider: Provider): string {
  // CUDA has no float32 kernel for this operator, so an unquantised export would fail too.
  if (provider === 'cuda' && onCpu.some(({ type, isHalf }) => type === 'GroupQueryAttention' && !isHalf))
    return "an fp16 or q4f16 export of the model, one made by onnxruntime-genai's builder with `-e cuda`";
  return onCpu.some(({ type }) => QUANTISED_OPERATOR.test(type))
    ? `an unquantised export of the model${provider === 'cuda' ? ' in fp16' : ''}`
    : 'another export of the model';
}

function countTypes(operators: readonly ProfiledOperator[]): string {
  const counts = new Map<string, number>();
  for (const { type } of operators) counts.set(type, (counts.get(type) ?? 0) + 1);
  return [...counts]
    .sort((a, b) => b[1] - a[1])
    .map(([type, count]) => `${count} ${type}`)
    .join(', ');
}

export function relativeError(found: Float32Array, expected: Float32Array): number {
  let difference = 0;
  let length = 0;
  expected.forEach((value, i) => {
    difference += (found[i] - value) ** 2;
    length += value ** 2;
  });
  return difference === 0 ? 0 : Math.sqrt(difference / length);
}
