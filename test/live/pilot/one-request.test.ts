import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { startFederation } from '../../../live/pilot/federation.ts';
import { askUntil, makeFolder, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';

/** Only a federation that never becomes ready reaches this limit. */
const GIVE_UP_MS = 300_000;

describe('a live gateway', () => {
  it('returns the answer of a compute node in another process', async () => {
    const nodes = [
      pilotNode('france/gateway', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/compute', 'eu/fr', ['compute'], ['near']),
    ];
    const folder = makeFolder();
    const federation = await startFederation(
      { ...pilotOf(nodes), parameters: DEFAULT_PARAMETERS },
      { folder },
    );
    try {
      const question = { model: 'near', text: 'Where does the water go?' };
      const { body } = await askUntil(
        federation.gatewayUrls[0],
        question,
        ({ status }) => status === 200,
        GIVE_UP_MS,
      );
      expect(body['servedBy'], JSON.stringify(body)).to.equal('france/compute');
      expect(body['answer'].embedding).to.have.length(64);
    } finally {
      await federation.stop();
      removeFolder(folder);
    }
  });
});
