import { expect } from 'chai';
import { endorse } from '../../../core/board/batches.ts';
import { Board } from '../../../core/board/board.ts';
import { DAY_US } from '../../../core/board/shapes.ts';
import { suppliedDocumentsOf } from '../../../core/board/supply.ts';
import { WALL_SKEW_BOUND_US } from '../../../core/schema/request-spec.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { Identities } from '../../../sim/base/identities.ts';

describe('the documents that a board supplies', () => {
  const ids = new Identities(1);
  const [operator, a, b, c] = [...'oabc'].map((name) => ids.add(name));
  const genesis = { cluster: 'france', region: 'eu', operators: [operator], threshold: 1 };
  const signer = { ids, peer: operator, sign: (hash: string) => ids.mint(operator, hash) };
  /** Record `i` is signed at time `i`, and expires at `100 + i`. */
  const batches = [[a, b], [b], [a, c], [c], [c]].map((bridges, i) => {
    const record = {
      genesis,
      region: 'eu',
      exports: [],
      version: { epoch: 1, version: i + 1 },
      bridges: bridges.map((peer) => ({ peer, region: 'eu', address: 'somewhere' })),
    };
    const terms = { genesis: genesisHash(ids, genesis), fromWallUs: i, untilWallUs: 100 + i, record };
    return endorse({ ...terms, admissions: [], peerings: [], revocations: [] }, signer);
  });

  function formerBridgesAt(laterUs: number) {
    let wallUs = 10;
    const board = new Board(ids, { authority: () => genesis, wallUs: () => wallUs });
    board.merge({ cards: [], batches, partners: [], drafts: null });
    wallUs = laterUs;
    board.prune();
    return suppliedDocumentsOf(board, { manifest: { id: c }, seeds: [], models: [] } as never).formerBridges;
  }

  it('name each former bridge with the time at which it was last dropped, although records are backdated', () => {
    expect(formerBridgesAt(10)).to.have.deep.members([
      { bridge: b, untilWallUs: 2 + WALL_SKEW_BOUND_US },
      { bridge: a, untilWallUs: 3 + WALL_SKEW_BOUND_US },
    ]);
  });

  it('name a former bridge until a year after the last record that lists it has expired', () => {
    const lastUsOfB = 101 + 365 * DAY_US;
    const namedAt = (wallUs: number) => formerBridgesAt(wallUs)?.map(({ bridge }) => bridge) ?? [];
    expect(namedAt(lastUsOfB)).to.have.members([a, b]);
    expect(namedAt(lastUsOfB + 1)).to.have.members([a]);
    expect(namedAt(lastUsOfB + 2)).to.deep.equal([]);
  });
});
