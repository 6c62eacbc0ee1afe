import { expect } from 'chai';
import { openSource, withLoadableModel } from '../../../cli/federation/models/source.ts';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { readEmbeddingConfig } from '../../../live/inference/embedding-config.ts';
import { findPositions } from '../../../live/inference/model-folder.ts';
import { openLocalModel } from '../../../live/models/local-model.ts';
import { listAssumptions } from '../../../live/models/pooling-files.ts';
import {
  embed,
  EXPECTED_EMBED,
  largestDifference,
  TINY_EMBED,
  useVariants,
} from '../inference/tiny-models.ts';

describe('the settings of an exported model', function () {
  this.timeout(60_000);
  const variant = useVariants();
  const bare = (): string =>
    variant(TINY_EMBED, {
      'modules.json': null,
      '1_Pooling/config.json': null,
      'sentence_bert_config.json': null,
    });
  const { texts, vectors, unnormalised } = EXPECTED_EMBED;

  it('must include the pooling, or the model is refused with the export commands', async () => {
    expect(await openSource(bare(), {}).catch(String)).to.match(
      /does not state its pooling[^]*pip install .* sentence-transformers[^]*--pooling/,
    );
  });

  it('cause a warning each, unless a file or an option states them', async () => {
    const model = await openLocalModel(bare());
    expect(listAssumptions(model).join()).to.match(/mean pooling.*--no-normalize.*--max-length/);
    expect(listAssumptions(model, { pooling: 'cls', normalize: false, maxLength: 9 })).to.deep.equal([]);
    expect(listAssumptions(await openLocalModel(TINY_EMBED))).to.deep.equal([]);
  });

  for (const [what, folderOf, options, expected] of [
    ['supply missing files', bare, { pooling: 'mean', normalize: true }, vectors],
    ['override the files', () => TINY_EMBED, { pooling: 'cls', normalize: false }, unnormalised['cls']],
  ] as const)
    it(`give the vectors of sentence-transformers if options ${what}`, async () => {
      const model = await openSource(folderOf(), { ...options, maxLength: 300 });
      await withLoadableModel(model, undefined, async (location) => {
        const accelerator = await Accelerator.create({
          provider: 'cpu',
          models: [{ name: 'it', ...location }],
        });
        const { contextTokens } = accelerator.describe('it');
        const result = await embed(accelerator, 'it', texts).finally(() => accelerator.close());
        expect(contextTokens).to.equal(300);
        expect(largestDifference(result.vectors, expected)).to.be.below(1e-5);
      });
    });

  it('cause a note if the maximum length exceeds the positions', () => {
    const { contextTokens, notes } = readEmbeddingConfig(TINY_EMBED, { max_position_embeddings: 100 }, false);
    expect(contextTokens).to.equal(100);
    expect(notes.join()).to.match(/256 tokens is lowered to .* 100/);
  });

  it('limit LongRoPE, but no other scaling, to the original context', () => {
    const declared = { max_position_embeddings: 1_024 };
    const original = { original_max_position_embeddings: 128 };
    const longRope = { type: 'longrope', long_factor: [4], short_factor: [1] };
    expect(findPositions({ ...declared, ...original, rope_scaling: longRope })).to.equal(128);
    expect(findPositions({ ...declared, rope_parameters: { ...longRope, ...original } })).to.equal(128);
    expect(findPositions({ ...declared, rope_scaling: { rope_type: 'llama3', ...original } })).to.equal(
      1_024,
    );
  });
});
