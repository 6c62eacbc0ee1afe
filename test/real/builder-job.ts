/** Compares a family's WebGPU export with onnxruntime-genai's answers for its CPU export, for runtime.real.ts. */
import { join } from 'node:path';
import { answersOf, expectAnswers, withModel } from '../live/inference/builder-models.ts';
import { BUILDER } from '../live/inference/tiny-models.ts';

const name = `${process.argv[2]}-fp32`;
await withModel(join(BUILDER, `${name}-webgpu`), { provider: 'webgpu' }, async (model) => {
  const answers = answersOf(name).map((answer) => ({ ...answer, steps: answer.steps.slice(0, 6) }));
  await expectAnswers(model, answers, 0.005);
  console.log(JSON.stringify(model.description.notes));
});
