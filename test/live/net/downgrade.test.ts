import { expect } from 'chai';
import { LEDGER_GOSSIP } from '../../../core/economy/ledger/gossip.ts';
import { Encoder } from '../../../core/node/codec.ts';
import { RULINGS_GOSSIP } from '../../../core/rulings/replication.ts';
import { LEASED, POD_CHUNK_WANTED } from '../../../core/schema/kinds.ts';
import { OWN_GREETING, readGreeting } from '../../../live/net/greeting.ts';
import { downgrade, emitParcel, omitNewFields } from '../../../live/net/downgrade.ts';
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

describe('pod messages for a node of release 0.3.0', () => {
  const earlier = readGreeting({ ...OWN_GREETING, release: '0.3.0', kinds: undefined });
  const leased = (inventorySeq: number | null) => {
    const host = { boot: 1, seen: 0, isComplete: true, laws: [], region: 'eu', trust: 4, attestations: [] };
    const body = { ...host, agreement: '', isLeaving: false, isQuarantined: true, inventorySeq };
    return envelopeOf(LEASED, ANN, BEN, body, { n: 1 });
  };
  const encode = (inventorySeq: number | null) => new Encoder(cast).envelope(leased(inventorySeq));

  it('lack the inventory position, which a node that knows chunks gets whatever its release', () => {
    const sent: unknown[] = [];
    const parcel = { kind: LEASED, bytes: encode(7), legacyBytes: downgrade(leased(7), cast), contents: [] };
    for (const greeting of [earlier, { ...OWN_GREETING, release: '0.3.0' }])
      emitParcel({ emit: (_event, bytes) => sent.push(bytes) }, greeting, parcel);
    expect(sent).to.deep.equal([null, 7].map((seq) => Buffer.from(encode(seq)).toString('base64')));
  });

  it('lack the time of a voiding, as do those for release 0.4.0', () => {
    const voided = envelopeOf(LEASED, ANN, BEN, { ...(leased(7).body as object), voidedWallUs: 9 }, { n: 1 });
    expect(downgrade(voided, cast)).to.deep.equal(encode(null));
    expect(omitNewFields(voided, cast)).to.deep.equal(encode(7));
  });

  it('are withheld if it cannot decode their kind', () => {
    const parcel = { kind: POD_CHUNK_WANTED, bytes: new Uint8Array(), contents: [] };
    expect(emitParcel({ emit: () => expect.fail('sent') }, earlier, parcel)).to.equal('unsupported by peer');
  });
});
