/** Runs the guide's commands for embedding models in a new Python environment. They download about 3 GB. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { Accelerator } from '../../live/devices/accelerator.ts';
import { exportRemedy } from '../../live/models/hub-layout.ts';
import { openLocalModel } from '../../live/models/local-model.ts';
import { locateModel } from '../../live/models/model-files.ts';
import { listAssumptions } from '../../live/models/pooling-files.ts';
import { largestDifference } from '../live/inference/tiny-models.ts';

const MODEL = 'sentence-transformers/all-MiniLM-L6-v2';
const TEXTS = [
  'hi',
  'Where is the river?',
  'La crue a duré trois jours.',
  '水は流れる',
  'The river rose. '.repeat(25),
];
const REFERENCE = fileURLToPath(new URL('export-reference.py', import.meta.url));
const GUIDE = readFileSync(new URL('../../docs/guides/models.md', import.meta.url), 'utf8');
const RECIPE = /### Exporting an embedding model\n.*?```sh\n(.*?)```/s.exec(GUIDE)![1];

describe('an exported embedding model has the vectors and length of sentence-transformers', function () {
  this.timeout(1_800_000);
  let folder: string;

  function run(program: string, ...args: string[]): string {
    const PATH = `${join(folder, 'venv/bin')}${delimiter}${process.env['PATH']}`;
    const env = { ...process.env, PATH, HF_HUB_DISABLE_TELEMETRY: '1', ORT_DISABLE_TELEMETRY: '1' };
    return execFileSync(program, args, {
      cwd: folder,
      env,
      input: JSON.stringify(TEXTS),
      encoding: 'utf8',
      stdio: 'pipe',
    });
  }

  async function compare(printed: string): Promise<void> {
    const { vectors, maxLength } = JSON.parse(printed) as { vectors: number[][]; maxLength: number };
    const files = await openLocalModel(join(folder, 'exported'));
    expect(listAssumptions(files)).to.deep.equal([]);
    const location = await locateModel(files, mkdtempSync(join(folder, 'copies-')));
    const accelerator = await Accelerator.create({ provider: 'cpu', models: [{ name: 'it', ...location }] });
    try {
      expect(accelerator.describe('it').contextTokens).to.equal(maxLength);
      const task = { kind: 'embed', inputs: TEXTS } as const;
      const { output } = await accelerator.run({
        model: 'it',
        task,
        maxTokens: 0,
        signal: new AbortController().signal,
      });
      if (output.kind !== 'embeddings') throw new Error('the model returned no vectors');
      vectors.forEach((expected, i) => {
        expect(output.vectors[i]).to.have.length(expected.length);
        expect(largestDifference([output.vectors[i]], [expected])).to.be.below(1e-5);
      });
    } finally {
      await accelerator.close();
    }
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-export-'));
    run('python3', '-m', 'venv', 'venv');
  });
  afterEach(() => rmSync(join(folder, 'exported'), { recursive: true, force: true }));
  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const model of [MODEL, 'sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2'])
    it(`with the guide's commands for ${model}`, async () => {
      run('sh', '-ec', RECIPE.replaceAll(MODEL, model));
      await compare(run('python', REFERENCE, model));
    });

  it("with the error message's commands for a local model with CLS pooling and a Dense layer", async () => {
    run('sh', '-ec', RECIPE.split('\n')[0]);
    const local = join(folder, 'my model');
    const printed = run('python', REFERENCE, MODEL, local);
    run('sh', '-ec', exportRemedy(local, true).replace(/^.*\n/, ''));
    await compare(printed);
  });
});
