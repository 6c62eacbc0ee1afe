import { expect } from 'chai';
import { LEDGER_GOSSIP } from '../../../core/economy/ledger/gossip.ts';
import { Encoder } from '../../../core/node/codec.ts';
import { RULINGS_GOSSIP } from '../../../core/rulings/replication.ts';
import { downgrade } from '../../../live/net/downgrade.ts';
import { ANN, BEN, cast, documentOf, subscriptionOf } from '../../core/economy/fixtures.ts';
import { envelopeOf } from '../../support/rig.ts';

describe('gossip for a node of release 0.2.0', () => {
  const common = { genesis: '', untilWallUs: 1, signature: '' };

  function expectOmitted(kind: number, field: string, known: object, added: object): void {
    const gossip = (...items: object[]) =>
      envelopeOf(kind, ANN, BEN, { [field]: items, isNews: true }, { n: 1 });
    expect(downgrade(gossip(known), cast)).to.equal(null);
    expect(downgrade(gossip(added, known), cast)).to.deep.equal(new Encoder(cast).envelope(gossip(known)));
  }

  it('omits accounts from vouchers, and keeps the other entries', () => {
    const voucher = {
      ...common,
      operator: ANN,
      gateway: BEN,
      epoch: 1,
      nonce: '',
      invitee: '',
      prepaidTokens: 0,
    };
    const [known, added] = [null, { voucher, acceptance: '' }].map((redemption) =>
      documentOf({ subscription: subscriptionOf(ANN, { redemption }) }),
    );
    expectOmitted(LEDGER_GOSSIP, 'documents', known, added);
  });

  it('omits audits, and keeps revocations', () => {
    const known = { ...common, subject: BEN, issuer: ANN, wallUs: 1, level: 1, ceiling: 1, runBy: '' };
    expectOmitted(RULINGS_GOSSIP, 'rulings', known, {
      ...known,
      audit: { report: 'r', disclosure: 'd', promisedPpm: 1 },
    });
  });
});
