import { expect } from 'chai';
import { HubUnavailable } from '../../live/models/hub-client.ts';
import { downloadHubModel } from '../../live/models/hub-model.ts';
import { askInGermany, startTwoClusters } from '../live/models/two-clusters.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';
import { runCommandLine } from '../live/support/terminal.ts';

const SOURCE = 'hf:Xenova/all-MiniLM-L6-v2';
const NAME = 'xenova/all-minilm-l6-v2';

describe('a model from the Hugging Face hub', () => {
  it('is published in one cluster, pulled in another, and tells related sentences from unrelated ones', async function () {
    this.timeout(600_000);
    try {
      await downloadHubModel(SOURCE);
    } catch (error) {
      if (!(error instanceof HubUnavailable)) throw error;
      console.log(`    skipped: ${error.message}`);
      this.skip();
    }
    const folder = makeFolder();
    const federation = await startTwoClusters(folder);
    try {
      const published = await runCommandLine(`model publish ${SOURCE} --regions eu --federation ~`, folder);
      expect(published.output).to.contain('mean pooling, for up to 256 tokens');
      expect(published.code).to.equal(0);
      const pulled = await runCommandLine(`model pull ${NAME} --node germany/compute --federation ~`, folder);
      expect(pulled.code, pulled.output).to.equal(0);
      const { output } = await runCommandLine(
        `model versions ${NAME} --node germany/compute --federation ~`,
        folder,
      );
      expect(output).to.match(/licence apache-2\.0.* hf:Xenova\/all-MiniLM-L6-v2@[0-9a-f]{40}/);
      const embed = async (text: string): Promise<number[]> =>
        (await askInGermany(federation, NAME, text))['embedding'];
      const river = await embed('The river flows into the sea.');
      const similarityTo = async (text: string): Promise<number> =>
        (await embed(text)).reduce((sum, value, i) => sum + value * river[i]!, 0);
      expect(river).to.have.length(384);
      expect(await similarityTo('Streams carry water to the ocean.')).to.be.above(0.5);
      expect(await similarityTo('My tax return is due on Monday.')).to.be.below(0.2);
    } finally {
      await federation.stop();
      removeFolder(folder);
    }
  });
});
