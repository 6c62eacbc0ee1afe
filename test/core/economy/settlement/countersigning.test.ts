import { expect } from 'chai';
import {
  SETTLEMENT_PAGE,
  SETTLEMENT_QUERY,
  SETTLEMENT_STATUS,
  type SettlementPage,
} from '../../../../core/economy/settlement/messages.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { envelopeOf, SECOND_US } from '../../../support/rig.ts';
import { TradingClusters } from './trading-clusters.ts';

/** Runs until the left signer has offered the first statement. The right signer has not received the offer. */
function startOffer() {
  const trade = new TradingClusters(['france', 'spain']);
  const { rig } = trade;
  trade.serve('france', 'spain', 3);
  trade.months(0.2);
  const { account } = trade.held('france-1', 'spain')!;
  const isFranceLeft = account.left === rig.node('france-1').bridge!.agreements.own;
  const [left, right] = isFranceLeft ? ['france', 'spain'] : ['spain', 'france'];
  const [leftSigner, otherBridge] = trade.bridgesOf(left, right);
  const [rightSigner] = trade.bridgesOf(right, left);
  const offering = trade.held(leftSigner, right)!;
  rig.drops = ({ kind }) => kind === SETTLEMENT_STATUS;
  for (let i = 0; offering.offer === null && i < 100; i++) trade.months(0.02);
  rig.drops = () => false;
  const offer = rig.sent.findLast(
    ({ kind, from, to }) =>
      kind === SETTLEMENT_STATUS && from === rig.peer(leftSigner) && to === rig.peer(rightSigner),
  )!;
  return {
    rig,
    offer,
    offering,
    signing: trade.held(rightSigner, left)!,
    other: { peer: rig.peer(otherBridge), held: trade.held(otherBridge, right)! },
  };
}

describe('a bridge that countersigns a statement', () => {
  it('hides the statement from readers until it is on disk', () => {
    const { rig, offer, signing } = startOffer();
    const readStatement = (): SettlementPage['statement'] => {
      const query = { account: signing.account, number: 1, untilWallUs: 0, after: '' };
      const replies = rig.deliver(envelopeOf(SETTLEMENT_QUERY, offer.from, offer.to, query));
      return (replies.find(({ kind }) => kind === SETTLEMENT_PAGE)!.body as SettlementPage).statement;
    };
    rig.failsToStore = ({ from }) => (from === offer.to ? DISK_FULL : null);
    rig.deliver(offer);
    rig.pump();
    expect(signing.statements).to.have.length(1);
    expect(readStatement()).to.equal(null);
    rig.failsToStore = () => null;
    rig.advance(20 * SECOND_US);
    expect(readStatement()).to.deep.equal(signing.statements[0]);
  });

  it('signs no statement of another account', () => {
    const { rig, offer, offering, signing } = startOffer();
    offering.offer!.statement = { ...offering.offer!.statement, currency: 'KWD' };
    rig.deliver(offer);
    rig.pump();
    expect(signing.statements).to.have.length(0);
  });

  it('accepts the signer’s offer after another bridge has offered the same statement', () => {
    const { rig, offer, offering, signing, other } = startOffer();
    other.held.offer = structuredClone(offering.offer);
    rig.deliver(envelopeOf(SETTLEMENT_STATUS, other.peer, offer.to, offer.body));
    rig.pump();
    expect(signing.statements).to.have.length(0);
    rig.deliver(offer);
    rig.pump();
    expect(signing.statements).to.have.length(1);
  });
});
