import { expect } from 'chai';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { ENTRIES } from '../../../../core/economy/settlement/copies.ts';
import { hashItems } from '../../../../core/economy/settlement/state.ts';
import { KEPT_STATEMENTS } from '../../../../core/economy/settlement/unsettled.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { REQUEST_MICROS, TradingClusters } from './trading-clusters.ts';

describe('statements of a bridge that the cluster record has dropped', () => {
  for (const [cluster, partner] of [
    ['france', 'spain'],
    ['spain', 'france'],
  ] as const)
    describe(`in ${cluster}`, () => {
      let trade: TradingClusters;
      let signer: string;
      let heir: string;

      const tradeFor = (months: number, gateway: string): void => {
        for (let month = 0; month < months; month++) {
          trade.serve(cluster, partner, 1, gateway);
          trade.months(1);
        }
      };
      const requestsOwedAt = (node: string, other: string): number =>
        Math.abs(trade.owedTo(node, other)) / REQUEST_MICROS;

      beforeEach(() => {
        trade = new TradingClusters(['france', 'spain']);
        trade.months(0.2);
        [signer, heir] = trade.bridgesOf(cluster, partner) as [string, string];
      });

      it('are recovered from the partner after all copies are lost, and settlement continues', () => {
        tradeFor(KEPT_STATEMENTS + 2, heir);
        trade.rig.crash(signer);
        trade.wipe(heir);
        trade.keepOnly(cluster, heir);
        trade.months(1);
        tradeFor(2, heir);
        expect(requestsOwedAt(heir, partner)).to.equal(KEPT_STATEMENTS + 4);
        expect(trade.statements(heir, partner)).to.deep.equal(trade.statements(`${partner}-1`, cluster));
      });

      it('are recovered by a partner that has lost all copies', () => {
        tradeFor(2, heir);
        trade.rig.crash(signer);
        for (const name of [`${partner}-1`, `${partner}-2`]) trade.rig.crash(name);
        for (const name of [`${partner}-1`, `${partner}-2`]) {
          trade.rig.station(name).disk.clear();
          trade.rig.boot(name);
        }
        trade.keepOnly(cluster, heir);
        trade.months(1);
        tradeFor(1, heir);
        expect(requestsOwedAt(`${partner}-1`, cluster)).to.equal(3);
      });

      // The cluster refuses such a statement, so the partner must not prefer it. The counts vary the hashes.
      for (const count of [1, 2, 3, 4])
        it(`give way to a later rival, with ${count} items`, () => {
          const [first, second] = trade.bridgesOf(partner, cluster) as [string, string];
          trade.serve(cluster, partner, count, heir);
          trade.months(0.2);
          trade.rig.crash(heir);
          trade.rig.crash(second);
          trade.months(1);
          expect(trade.statements(first, cluster)).to.have.length(1);
          trade.rig.crash(signer);
          trade.rig.crash(first);
          const untilWallUs = trade.rig.nowUs + trade.rig.wallOffsetUs;
          trade.months(1);
          trade.rig.boot(heir);
          trade.rig.boot(second);
          trade.keepOnly(cluster, heir, { untilWallUs });
          trade.months(4);
          expect(trade.statements(heir, partner)).to.have.length(1);

          trade.rig.boot(first);
          trade.keepOnly(cluster, heir, { untilWallUs });
          trade.months(1);
          tradeFor(1, heir);
          trade.months(1);
          for (const node of [first, second]) {
            expect(trade.statements(node, cluster)).to.deep.equal(trade.statements(heir, partner));
            expect(requestsOwedAt(node, cluster)).to.equal(count + 1);
          }
        });

      it('R2-4: are refused if the signer is not known as a former bridge', () => {
        tradeFor(2, heir);
        trade.rig.crash(signer);
        trade.wipe(heir);
        trade.keepOnly(cluster, heir, { isRemembered: false });
        trade.months(1);
        expect(trade.statements(heir, partner)).to.deep.equal([]);
      });

      /** Makes the partner's bridges announce a further statement, signed with the dropped bridge's key. */
      const forge = (dateOf: (statements: readonly { wallUs: number }[]) => number): void => {
        const { cast } = trade.rig;
        for (const name of [`${partner}-1`, `${partner}-2`]) {
          const held = trade.held(name, cluster)!;
          const items = [{ id: 'invented', isLeft: true, micros: 9 * REQUEST_MICROS }];
          const terms = {
            ...held.account,
            number: held.statements.length + 1,
            previous: nameOf(cast, 'statement', held.statements.at(-1)!),
            wallUs: dateOf(held.statements),
            leftMicros: items[0]!.micros,
            rightMicros: 0,
            count: 1,
            issuedWallUs: null,
            items: hashItems({ node: trade.rig.node(name) } as never, [items]),
          };
          const signatures = held.statements[0]!.signatures.map(({ bridge }) => ({
            bridge,
            signature: cast.sign(bridge, nameOf(cast, 'statement', terms)),
          }));
          held.statements = [...held.statements, { ...terms, signatures }];
          held.settled.set(terms.number, [items]);
        }
        trade.months(1);
      };

      it('R2-4: are refused if they are dated after the record', () => {
        tradeFor(1, heir);
        trade.rig.crash(signer);
        trade.keepOnly(cluster, heir);
        forge(() => trade.rig.nowUs + trade.rig.wallOffsetUs + 1);
        expect(trade.statements(heir, partner)).to.have.length(1);
      });

      it('R2-4: are refused at any date once a later period is settled', () => {
        tradeFor(1, heir);
        trade.rig.crash(signer);
        trade.keepOnly(cluster, heir);
        trade.months(1);
        tradeFor(1, heir);
        forge(([first]) => first!.wallUs);
        expect(trade.statements(heir, partner)).to.have.length(2);
      });
    });
});

describe('entries from a bridge that the cluster record has dropped', () => {
  /** Returns true if the remaining bridge stores a new batch from a bridge that was dropped this long ago. */
  function isStoredAfter(droppedForUs: number): boolean {
    const trade = new TradingClusters(['france', 'spain']);
    const { rig } = trade;
    trade.months(0.2);
    const [dropped, heir] = trade.bridgesOf('france', 'spain') as [string, string];
    const wallUs = rig.nowUs + rig.wallOffsetUs;
    trade.keepOnly('france', heir, { untilWallUs: wallUs - droppedForUs });
    const { account, batches } = trade.held(heir, 'spain')!;
    const entries = [{ id: 'late', isLeft: true, micros: REQUEST_MICROS, wallUs }];
    const copy = { batch: { account, name: 'last', entries }, signature: null };
    rig.deliver(envelopeOf(ENTRIES, rig.peer(dropped), rig.peer(heir), copy));
    return [...batches.values()].some(({ name }) => name === 'last');
  }

  it('are stored while it may be finishing its open answers, and refused afterwards', () => {
    expect([isStoredAfter(50e6), isStoredAfter(70e6)]).to.deep.equal([true, false]);
  });
});
