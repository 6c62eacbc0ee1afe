/** Copies KV caches from a WebGPU device with an identity graph. In onnxruntime-node, `getData` aborts the process. */
import { InferenceSession, type Tensor } from 'onnxruntime-node';
import { encodeModel } from '../models/onnx-writer.ts';

export class GpuReader {
  /** The sessions by element type. */
  readonly #sessions = new Map<string, Promise<InferenceSession>>();

  /** Returns the tensor itself if it is in main memory. */
  async read(input: Tensor): Promise<Tensor> {
    if (input.location === 'cpu') return input;
    if (!this.#sessions.has(input.type)) this.#sessions.set(input.type, openCopier(input.type === 'float16'));
    const session = await this.#sessions.get(input.type)!;
    return (await session.run({ input }))['output'];
  }

  async release(): Promise<void> {
    await Promise.allSettled([...this.#sessions.values()].map(async (session) => (await session).release()));
  }
}

function openCopier(isHalf: boolean): Promise<InferenceSession> {
  const shape = ['rows', 'heads', 'width', 'size'];
  const graph = encodeModel({
    name: 'copy',
    description: '',
    inputs: [{ name: 'input', shape, isHalf }],
    outputs: [{ name: 'output', shape, isHalf }],
    initializers: [],
    nodes: [{ name: 'copy', operator: 'Identity', inputs: ['input'], outputs: ['output'] }],
  });
  return InferenceSession.create(graph, {
    executionProviders: ['webgpu'],
    intraOpNumThreads: 1,
    logSeverityLevel: 4,
  });
}
