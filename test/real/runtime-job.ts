/** Runs jobs for runtime.real.ts in a process of its own, because the Vulkan driver is chosen when a process starts. */
import {
  Accelerator,
  type AcceleratorError,
  type ModelFile,
  type Provider,
} from '../../live/devices/accelerator.ts';
import type { Task } from '../../live/inference/task.ts';

const { provider, model, tasks, maxTokens } = JSON.parse(process.argv[2]) as {
  provider: Provider;
  model: ModelFile;
  tasks: Task[];
  maxTokens: number;
};
const accelerator = await Accelerator.create({ models: [], provider });
try {
  await accelerator.load(model);
  const results = [];
  for (const task of tasks) results.push(await accelerator.run({ model: model.name, task, maxTokens }));
  const report = { notes: accelerator.describe(model.name).notes, results };
  console.log(JSON.stringify(report, (_, value) => (value instanceof Float32Array ? [...value] : value)));
} catch (error) {
  const { code, message } = error as AcceleratorError;
  console.log(JSON.stringify({ error: `${code}: ${message}` }));
} finally {
  await accelerator.close();
}
