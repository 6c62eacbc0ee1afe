import { expect } from 'chai';
import { endorse } from '../../../core/board/batches.ts';
import { Board } from '../../../core/board/board.ts';
import { suppliedDocumentsOf } from '../../../core/board/supply.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { Identities } from '../../../sim/base/identities.ts';

describe('the documents that a board supplies', () => {
  it('name each former bridge with the date of the last record that dropped it', () => {
    const ids = new Identities(1);
    const [operator, a, b, c] = [...'oabc'].map((name) => ids.add(name));
    const genesis = { cluster: 'france', region: 'eu', operators: [operator], threshold: 1 };
    const signer = { ids, peer: operator, sign: (hash: string) => ids.mint(operator, hash) };
    const batches = [[a, b], [b], [a, c], [c], [c]].map((bridges, i) => {
      const record = {
        genesis,
        region: 'eu',
        exports: [],
        version: { epoch: 1, version: i + 1 },
        bridges: bridges.map((peer) => ({ peer, region: 'eu', address: 'somewhere' })),
      };
      const terms = { genesis: genesisHash(ids, genesis), fromWallUs: i, untilWallUs: 100, record };
      return endorse({ ...terms, admissions: [], peerings: [], revocations: [] }, signer);
    });
    const board = new Board(ids, { authority: () => genesis, wallUs: () => 10 });
    board.merge({ cards: [], batches, partners: [], drafts: null });
    const { formerBridges } = suppliedDocumentsOf(board, {
      manifest: { id: c },
      seeds: [],
      models: [],
    } as never);
    expect(formerBridges).to.have.deep.members([
      { bridge: b, untilWallUs: 2 },
      { bridge: a, untilWallUs: 3 },
    ]);
  });
});
