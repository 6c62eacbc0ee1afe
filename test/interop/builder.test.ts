/** test/tiny-models/make-builder.py stored the expected answers. */
import { answersOf, expectAnswers, withModel } from '../live/inference/builder-models.ts';

/** The graph rounds activations to 8 bits, so its log probabilities depend on how the prompt is split. */
const TOLERANCE = 0.5;

describe('SmolLM2 in int4', function () {
  this.timeout(600_000);
  it('equals onnxruntime-genai apart from near ties', async function () {
    const folder = process.env['SMOLLM2_INT4'];
    if (folder === undefined) this.skip();
    const answers = answersOf('smollm2-int4');
    const ties = await withModel(folder, {}, (model) => expectAnswers(model, answers, TOLERANCE));
    console.log(`      leads at which answers diverged: ${ties.join(', ') || 'none'}`);
  });
});
